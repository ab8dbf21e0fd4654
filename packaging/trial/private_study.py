"""A study with differential privacy, as in docs/research/python-and-r.md.

private_study.py propose | report FINGERPRINT
"""

import datetime
import sys

import fedactors as fa

if sys.argv[1] == "propose":
    dictionary = fa.dictionary("stroke")
    trial = fa.simulation(fa.mock(dictionary, patients=900, hospitals=3), dictionary=dictionary)
    noisy = trial.glm("died ~ arm", family="binomial", epsilon=1)
    fa.propose(
        {
            "name": "private",
            "purpose": "Does heparin change mortality after a stroke?",
            "ends": f"{datetime.date.today().year + 1}-12-31",
            "hospitals": fa.datasets().loc["stroke", "hospitals"],
            "dataset": "stroke",
            "columns": ["arm", "died"],
            "privacy": {"epsilon": 2, "delta": 1e-6},
            "jobs": {"noisy": noisy},
        }
    )
else:
    report = fa.study("private").report()
    print(report.results["noisy"].summary())
    print("Computed by", report.verify(sys.argv[2])["noisy"]["computed"])
