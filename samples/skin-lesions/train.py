"""Five hospitals train a private classifier of skin lesions: python3 train.py DIR

DIR holds index.csv and the images. See README.md.
"""

import sys
from pathlib import Path

import pandas as pd
import torch
from backbone import FEATURES, load_backbone
from torch import nn

import fedactors as fa

IMAGE = fa.Image("file", shape=(3, 64, 64))


def read_lesions(folder):
    """Returns one row for each image. The data has no patient ids, so each lesion counts as a patient."""
    index = pd.read_csv(folder / "index.csv")
    return pd.DataFrame(
        {
            "hospital": index["hospital"],
            "patient": index["lesion"],
            "held_out": index["split"] == "test",
            "file": index["file"],
            "malignant": index["label"] == 1,
        }
    )


def create_classifier():
    """Returns a linear probe: the pretrained backbone is frozen, and only the last layer trains."""
    torch.manual_seed(1)
    return nn.Sequential(load_backbone(), nn.Linear(FEATURES, 1))


def main(folder):
    study = fa.simulation(read_lesions(folder), files=folder)
    fit = study.train(
        "malignant",
        model=create_classifier(),
        inputs=[IMAGE],
        epsilon=2,
        participation={"minimum": 5},  # every round waits for all five hospitals, so each adds less noise
    )

    overall = fit.tables["comparison"].set_index("model")["auroc"]
    own = fit.tables["own_patients"].pivot(index="hospital", columns="model", values="auroc")
    print("\nAUROC on the test images of all hospitals:")
    print(overall[["mean alone", "federated", "mean adapted", "pooled"]].round(3).to_string(header=False))
    print("\nAUROC on each hospital's own test images:")
    print(own[["alone", "federated", "adapted"]].round(3))
    print(f"\nThe report is in {fit.folder}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]))
