# The tools of the Cake targets Lint and Pack:
#   micromamba env create --prefix "$PWD/artifacts/python-tools" --file python/environment.yml
# This is the oldest Python that we support. mypy needs that version's libraries, because newer ones use syntax that it
# cannot parse as Python 3.9. The linters are pinned so that a new release cannot fail an unchanged commit.
channels: [conda-forge]
dependencies:
  - python=3.9
  - hatchling>=1.27
  - mypy=1.17
  - ruff=0.16
  # mypy reads the types of these libraries.
  - nibabel
  - numpy
  - pandas-stubs
  - pillow
  - pytorch-cpu
