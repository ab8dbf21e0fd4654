"""PyTorch networks as data: their export, the runner at a hospital, and the readers of images."""
