"""This is a quick test of the page with five workers. tests/app/web/page tests each panel."""

from tests.app.web.page.conftest import forwarder_url, tab, tab_of
from tests.app.worker.conftest import as_file, is_equalized, noise

__all__ = ["forwarder_url", "tab", "tab_of"]


def test_page_shows_the_roles_and_follows_an_upload_to_its_result(tab, cluster):
    tab.says(".card.master", cluster.who("master").pod, "★ master", "hosts")
    tab.says(".card.backup", cluster.who("backup").pod, "◆ backup")
    assert tab.page.locator(".card").count() == 5
    picture = noise(600, 500)
    cluster.configure(50)

    tab.send(as_file(picture))

    tab.follows("Done in")
    assert tab.page.locator(".phase").count() == 2
    assert tab.page.locator(".phase .cells i:not([class=''])").count() == 2 * 12
    with tab.page.expect_download() as download:
        tab.page.click("#result a")
    assert is_equalized(download.value.path().read_bytes(), picture)
