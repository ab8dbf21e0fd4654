# Publishes the packages and the documentation of a tag such as v4.0.0. This workflow has not run yet.
# It needs GitHub Pages, a trusted publisher at PyPI for the environment "release", and the secret NUGET_API_KEY.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false

      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x

      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false

      - name: Compare the tag with the version
        run: grep --fixed-strings "<Version>${GITHUB_REF_NAME#v}</Version>" Directory.Build.props

      - name: Make the packages
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq r-cran-jsonlite r-cran-knitr r-cran-markdown r-cran-processx
          micromamba create --yes --quiet --prefix "$PWD/artifacts/python-tools" --file python/environment.yml
          dotnet tool restore
          dotnet cake --target=Pack

      - name: Build the site
        run: |
          export FEDACTORS_SOURCE_URL=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME
          python3 -m venv artifacts/mkdocs
          artifacts/mkdocs/bin/pip install "mkdocs-material<10"
          artifacts/mkdocs/bin/mkdocs build --strict

      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: artifacts/packages

      - uses: actions/upload-pages-artifact@v3
        with:
          path: artifacts/site

  packages:
    needs: build
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: packages

      - name: Publish all files on GitHub
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" packages/* --repo "$GITHUB_REPOSITORY" --notes "See CHANGELOG.md."

      - name: Publish the library and the tool on NuGet
        env:
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}
        run: dotnet nuget push "packages/*.nupkg" --source https://api.nuget.org/v3/index.json --api-key "$NUGET_API_KEY"

      - run: mkdir dist && cp packages/*.whl dist

      - uses: pypa/gh-action-pypi-publish@release/v1

  site:
    needs: build
    runs-on: ubuntu-24.04
    # The environment "github-pages" would reject a tag.
    environment: release
    permissions:
      pages: write
      id-token: write
    steps:
      - uses: actions/deploy-pages@v4
