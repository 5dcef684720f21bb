"""These tests check the page behind a proxy that serves it under a path prefix, as JupyterHub does.

The proxy either strips the prefix or passes it on to the worker.
"""

import http.client
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

import pytest

from tests.app.web.page.conftest import photo
from tests.client import PATIENCE_S

pytestmark = pytest.mark.slow

FOLDER = "/user/jane/proxy/8080"


@pytest.fixture(params=["strips the folder", "leaves it"])
def proxy_url(request, forwarder_url):
    """The address of a proxy that forwards requests below ``FOLDER`` and answers all others with 404."""

    class ProxyHandler(BaseHTTPRequestHandler):
        def pass_on(self):
            if not f"{self.path}/".startswith(f"{FOLDER}/"):
                self.send_error(404)
                return
            path = self.path.removeprefix(FOLDER) or "/" if "strips" in request.param else self.path
            server = http.client.HTTPConnection(urlsplit(forwarder_url).netloc, timeout=PATIENCE_S)
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            with suppress(OSError):  # the browser or the worker has disconnected
                server.request(self.command, path, body or None, dict(self.headers))
                answer = server.getresponse()
                self.send_response(answer.status)
                for name, value in answer.getheaders():
                    if name not in ("Transfer-Encoding", "Connection"):
                        self.send_header(name, value)
                self.end_headers()
                while piece := answer.read1(1 << 16):
                    self.wfile.write(piece)
            server.close()

        do_GET = do_POST = pass_on  # noqa: N815

        def log_message(self, *said):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), ProxyHandler) as server:
        server.block_on_close = False  # a page's stream ends with its next event
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        # If the prefix is stripped, no worker sees that the final slash is missing. The page adds it.
        yield f"http://127.0.0.1:{server.server_port}{FOLDER}" + "/" * (request.param == "leaves it")
        server.shutdown()
        thread.join()


def test_all_links_and_requests_stay_below_the_proxy_prefix(cluster, tab_of, proxy_url):
    del cluster
    tab = tab_of(proxy_url)
    tab.press("#lesson-open")
    tab.says("#lesson-title", "1 of 9")
    tab.choose(photo(4, 50), name := f"{urlsplit(proxy_url).port}.tif")
    tab.press("#upload button")  # the page also publishes a chunk_size that suits the picture
    tab.says("#job-name", name)
    tab.page.wait_for_selector("#pictures figure:nth-of-type(2)")
    tab.press("#quorum button[value=write]")
    tab.says("#quorum-said", "Correct version: wrote")
    tab.page.wait_for_selector("#full-verdict a")

    links = tab.page.eval_on_selector_all("a[href]", "all => all.map((one) => one.href)")
    assert len(links) >= 7
    requested = tab.requests[tab.requests.index(f"{proxy_url.rstrip('/')}/") :]
    assert {urlsplit(url).path.startswith(f"{FOLDER}/") for url in [*links, *requested]} == {True}
    for link in links:
        assert tab.page.request.get(link).status in (200, 410), link  # 410: damaged by an earlier test
    assert not tab.errors
