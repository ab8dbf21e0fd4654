name: monai
channels: [conda-forge]
dependencies: [python=3.12, pytorch-cpu, monai, pillow]
