# This workflow publishes the course site of a fork on GitHub Pages. To enable it, open the fork's settings and
# choose "GitHub Actions" as the source for Pages. Until then, the workflow builds nothing and succeeds.
name: site
on:
  push: {branches: [main]}
  workflow_dispatch:
permissions: {contents: read, pages: write, id-token: write}
concurrency: {group: pages, cancel-in-progress: true}
jobs:
  settings:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs: {source: "${{ steps.pages.outputs.source }}"}
    steps:
      - id: pages
        env: {GH_TOKEN: "${{ github.token }}"}
        run: |
          if ! source=$(gh api "repos/$GITHUB_REPOSITORY/pages" --jq .build_type 2>error); then
            grep -q 'HTTP 404' error || { cat error >&2; exit 1; } # 404 means that Pages is not enabled
            source=none
          fi
          echo "source=$source" >>"$GITHUB_OUTPUT"
          if [ "$source" != workflow ]; then
            echo "::notice::To publish the site, choose GitHub Actions as the source in the settings of Pages."
          fi
  site:
    needs: settings
    if: needs.settings.outputs.source == 'workflow'
    runs-on: ubuntu-latest # this runner has Chrome to draw the diagrams
    timeout-minutes: 20
    environment: {name: github-pages, url: "${{ steps.deployment.outputs.page_url }}"}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: {python-version: "3.15"}
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - run: make site
      - uses: actions/upload-pages-artifact@v5
        with: {path: site}
      - id: deployment
        uses: actions/deploy-pages@v5
