# The tests' PyTorch and wheel builder:
#   micromamba create --prefix "$PWD/artifacts/torch" --file tests/environment.yml
channels: [conda-forge]
dependencies:
  [python=3.12, pytorch-cpu, torchvision, monai, peft, transformers, pandas, pillow, nibabel, pydicom, lightning,
   hatchling, pip]
