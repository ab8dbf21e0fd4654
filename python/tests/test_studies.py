"""Runs the built command line. Build the solution first: dotnet build -c Release"""

from __future__ import annotations

import contextlib
import datetime
import html
import io
import math
import os
import re
import sys
import tempfile
import unittest
import warnings
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd

sys.path.insert(0, str(Path(__file__).parents[1]))

import fedactors as fa

ROOT = Path(__file__).parents[2]
PROGRAM = ROOT / "src/FedActors.Cli/bin/Release/net10.0/fedactors"


class SimulationTests(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, FEDACTORS_PROGRAM=str(PROGRAM), TMPDIR=str(self.folder)))
        # 10 of 40 untreated patients are sick, and 30 of 40 treated ones. So the odds ratio is 9.
        rows = np.arange(80)
        self.frame = pd.DataFrame(
            {
                "centre": rows % 3,
                "arm": pd.Categorical(np.where(rows < 40, "usual", "new"), ["usual", "new"]),
                "sick": pd.array((rows >= 30) & (rows < 70), dtype="boolean"),
                "name": [f'Secret, "{row}"\n' for row in rows],
            }
        ).set_axis(rows + 100)
        self.frame.attrs["labels"] = {"arm": "<Treatment>"}
        self.study = fa.simulation(self.frame, hospital="centre", out=self.folder)

    def test_an_epsilon_alone_turns_on_differential_privacy(self) -> None:
        table = self.study.table_one(["sick"], privacy={"epsilon": 8})

        self.assertIn("epsilon 8", table.summary().as_text())
        self.assertEqual(self.study.table_one(["sick"], epsilon=8).name, table.name)
        self.assertIn("epsilon 7", table.update(epsilon=7).summary().as_text())
        self.assertIn("epsilon 8", table.update(privacy={"delta": 1e-6}).summary().as_text())
        self.assertEqual(table.update(epsilon=7).update(privacy={"epsilon": 8}).name, table.name)
        self.assertFalse({"epsilon", "privacy"} & set(table.update(epsilon=7).update(privacy=None).job))
        with self.assertRaises(fa.JobError) as refused:
            self.study.table_one(["sick"], epsilon=8, privacy={"mode": "off"})
        self.assertEqual(refused.exception.code, "FA-1008")

    def test_a_repeating_id_stops_a_job_until_the_simulation_says_who_the_patients_are(self) -> None:
        # Each centre numbers its patients from 0.
        frame = self.frame.assign(subject_id=np.arange(80) // 3)
        undeclared = fa.simulation(frame, "centre", out=self.folder)
        declared = fa.simulation(frame, "centre", one_row_per_patient=True, out=self.folder / "declared")

        with self.assertRaises(fa.JobError) as refused:
            undeclared.table_one(["sick"])
        by_argument = declared.table_one(["sick"])
        by_key = undeclared.table_one(["sick"], data={"one-row-per-patient": True})

        self.assertEqual(refused.exception.code, "FA-2042")
        self.assertEqual(by_argument.json["patients"]["used"], 80)
        self.assertEqual(by_key.name, by_argument.name)

    def test_a_large_frame_sends_only_the_used_columns_and_each_call_sees_its_changes(self) -> None:
        rows = np.arange(1000)
        frame = pd.DataFrame({f"unused_{k}": rows + k for k in range(200)})
        frame = frame.assign(hospital=rows % 3, treated=rows % 2, days=3.0 * (rows % 2) + rows // 2 % 10)
        study = fa.simulation(frame, out=self.folder)

        with mock.patch.object(fa._frames, "_encode_column", wraps=fa._frames._encode_column) as encode:
            before = study.glm("days ~ treated")
        frame.loc[frame.treated == 1, "days"] += 1
        after = study.glm("days ~ treated")

        self.assertEqual([call.args[0] for call in encode.call_args_list], ["hospital", "treated", "days"])
        self.assertAlmostEqual(before.params["treated"], 3)
        self.assertAlmostEqual(after.params["treated"], 4)
        with self.assertRaisesRegex(fa.JobError, "Did you mean 'treated'"):
            study.glm("days ~ traeted")

    def test_a_large_frame_gives_the_results_of_its_used_columns_alone(self) -> None:
        draw = np.random.default_rng(1)
        age, dose = draw.integers(30, 90, 1000), draw.random(1000)
        small = pd.DataFrame({"hospital": np.arange(1000) % 3, "patient": np.arange(1000), "age": age, "dose": dose})
        small = small.assign(sick=draw.random(1000) < age / 100, risk=dose / 2)
        large = pd.concat([small, pd.DataFrame(draw.random((1000, 200))).add_prefix("unused_")], axis="columns")

        def run(frame: pd.DataFrame, out: str) -> list[object]:
            variables = {"old": {"is": "age >= 60"}}
            study = fa.simulation(frame, variables=variables, compare=False, out=self.folder / out)
            model = study.train("sick", inputs=["old", "dose"])
            results = [
                model,
                study.validate(model, compare_with="risk"),
                study.validate(prediction="risk", target="sick", compare_with=model),
                study.table_one(["dose"], by="old"),
            ]
            return [result.json["tables"] for result in results]

        with warnings.catch_warnings():
            warnings.simplefilter("ignore", fa.JobWarning)
            self.assertEqual(run(large, "large"), run(small, "small"))

    def test_a_further_argument_never_replaces_the_formula(self) -> None:
        with self.assertRaisesRegex(TypeError, "given twice"):
            self.study.train("sick ~ arm", formula="sick ~ 1")

    def test_a_regression_has_the_attributes_of_statsmodels(self) -> None:
        fit = self.study.glm("sick ~ arm", family="binomial", minimum_count=np.int64(5))

        error = math.sqrt(2 / 10 + 2 / 30)
        self.assertAlmostEqual(fit.params["armnew"], math.log(9))
        self.assertAlmostEqual(fit.cov_params().loc["armnew", "armnew"], error**2)
        self.assertAlmostEqual(fit.conf_int().loc["armnew", 1], math.log(9) + 1.959964 * fit.bse["armnew"], places=5)
        self.assertAlmostEqual(fit.tables["terms"]["ratio"][1], 9, places=6)
        self.assertAlmostEqual(fit.aic, 4 - 40 * math.log(0.25) - 120 * math.log(0.75))
        self.assertEqual((fit.nobs, fit.df_resid, fit.df_model), (80, 78, 1))
        self.assertAlmostEqual(fit.bic, 2 * math.log(80) - 2 * fit.llf)
        self.assertAlmostEqual(fit.null_deviance, 160 * math.log(2))
        self.assertAlmostEqual(fit.summary_frame().loc["armnew", "Std.Err."], error)
        self.assertAlmostEqual(fit.update(". ~ .", family="gaussian").params["armnew"], 0.5)
        with self.assertRaisesRegex(AttributeError, "stay at their hospitals"):
            _ = fit.resid
        self.assertIn("<Treatment>: new vs usual", str(fit.summary()))
        self.assertRegex(fit._repr_html_(), "(?s)&lt;Treatment&gt;.*image/svg")
        predicted = fit.predict(pd.DataFrame({"arm": ["new", None, "usual"]}, index=list("abc")))
        pd.testing.assert_series_equal(predicted, pd.Series([0.75, np.nan, 0.25], index=list("abc")))
        self.assertRaises(ValueError, fit.conf_int, alpha=0.1)

    def test_only_the_same_job_on_the_same_patients_shares_a_folder_and_no_file_holds_a_patient(self) -> None:
        job = {"name": "counts", "analysis": "describe", "inputs": ["sick"]}
        first = self.study.run(job)
        written = (first.folder / "result.json").stat().st_mtime_ns

        again = self.study.run(job)
        self.frame.loc[100, "sick"] = True
        changed = self.study.run(job)

        self.assertEqual(again.folder, first.folder)
        self.assertNotEqual(changed.folder, first.folder)
        self.assertEqual((first.folder / "result.json").stat().st_mtime_ns, written)
        files = [file for file in self.folder.rglob("*") if file.is_file()]
        self.assertEqual([file for file in files if b"Secret" in file.read_bytes()], [])

    def test_a_plan_becomes_files_for_the_command_line_and_a_dossier(self) -> None:
        dictionary = {"age": {"type": "number", "minimum": 0, "maximum": 120}}
        plan = {
            "name": "trial",
            "purpose": "A test.",
            "ends": "2035-12-31",
            "people": ["ada"],
            "dataset": "ward",
            "hospitals": ["a", "b", "c"],
            "columns": ["age"],
            "jobs": {"table": {"analysis": "describe"}},
        }

        file = fa.write_study(plan, self.folder / "study", dictionary)

        self.assertTrue(fa.dossier(file, self.folder / "from-file.html").exists())
        self.assertTrue(fa.dossier(plan, self.folder / "from-plan.html", dictionary).exists())
        file.write_text("mine")
        self.assertRaisesRegex(fa.JobError, "FA-3001", fa.write_study, plan, file.parent, dictionary)
        self.assertEqual(file.read_text(), "mine")
        self.assertIn("A test.", fa.write_study(plan, file.parent, dictionary, force=True).read_text())

    def test_a_label_cannot_command_the_terminal_or_reorder_a_page(self) -> None:
        self.frame["arm"] = self.frame["arm"].cat.rename_categories({"new": "new\u202e\x1b[2J"})
        study = fa.simulation(self.frame, hospital="centre", out=self.folder)

        fit = study.glm("sick ~ arm", family="binomial")
        with self.assertRaises(fa.JobError) as refused:
            study.glm("sick ~ arm", family="odd\u202e")

        self.assertIn("armnew\u202e\x1b[2J", fit.params)
        self.assertNotRegex(f"{fit} {fit._repr_html_()} {refused.exception}", "[\u202e\x1b]")

    def test_a_planned_validation_tests_the_model_of_the_study_and_never_that_of_the_simulation(self) -> None:
        fit = self.study.glm("sick ~ arm", family="binomial")
        test = self.study.validate(fit, name="next")

        self.assertRegex(self.write_next_job({"next": test, "fit": fit}), r"from = fit\b")
        self.assertRegex(self.write_next_job([test, fit]), r'from = "?regression-')
        with self.assertRaisesRegex(fa.JobError, "FA-4008"):
            self.write_next_job([test, fit.job])

    def test_a_trained_result_stands_for_its_planned_job_in_each_key_that_names_a_model(self) -> None:
        fit = self.study.train("sick", inputs=["arm"], training={"algorithm": "fedavg", "rounds": 1})
        tests = [{"analysis": "validate", "model": model} for model in (fit, {"from": fit}, {"from": "fit"})]
        trainings = [{**fit.job, "start_from": start} for start in (fit, fit.name, "fit")]

        for job in tests + trainings:
            self.assertRegex(self.write_next_job({"next": job, "fit": fit}), r"from = fit\b")

    def write_next_job(self, jobs: object) -> str:
        dictionary = {"arm": {"type": "category", "values": ["usual", "new"]}, "sick": {"type": "boolean"}}
        plan = {
            "name": "trial",
            "purpose": "A test.",
            "ends": "2035-12-31",
            "people": ["ada"],
            "dataset": "ward",
            "hospitals": ["a", "b", "c"],
            "columns": list(dictionary),
            "jobs": jobs,
        }
        file = fa.write_study(plan, tempfile.mkdtemp(dir=self.folder), dictionary)
        return file.with_name("job-next.conf").read_text()

    def test_a_trained_model_predicts(self) -> None:
        job = {"model": {"kind": "logistic-regression"}, "target": "sick", "inputs": ["arm"]}

        predicted = self.study.run({**job, "evaluation": {"held-out": 0}}).predict()

        self.assertLess(predicted[100], 0.5)
        self.assertGreater(predicted[179], 0.5)

    def test_a_model_of_classes_gives_the_probability_of_each(self) -> None:
        fit = self.study.train("arm", "softmax", inputs=["sick"], evaluation={"held-out": 0})

        probabilities = fit.predict_proba()

        self.assertEqual(list(probabilities), ["usual", "new"])
        self.assertAlmostEqual(probabilities.loc[100, "usual"], 0.75, delta=0.05)

    def test_the_page_on_training_runs(self) -> None:
        page = (ROOT / "docs/start/study.md").read_text(encoding="utf-8")
        self.enterContext(contextlib.chdir(self.folder))
        printed = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        names: dict = {}

        exec("\n".join(re.findall(r"```python\n(.*?)```", page, re.DOTALL)), names)

        self.assertRegex(printed.getvalue(), rf"Federated model +[\d,]+ +{names['auroc']:.3f} ")
        tested = names["fit"].json["evaluation"]["patients"]
        self.assertRegex(printed.getvalue(), rf"Tested patients \(held out\) +about {tested:,}")
        self.assertTrue(names["fit"].model_card.exists())
        for result in names["fit"], names["own"]:
            rows = result.tables["comparison"].set_index("model")
            self.assertEqual(list(rows.index), [*["alone"] * 3, "mean alone", "ensemble", "federated", "pooled"])
            self.assertAlmostEqual(rows.auroc["federated"], result.metrics["auroc"], delta=0.005)
        weights = fa.safetensors.read(names["own"].folder / "model.safetensors")["w"]
        scores = np.array([[1, -25 / 20, -35 / 30], [1, 30 / 20, 80 / 30]]) @ weights
        pd.testing.assert_series_equal(names["own_risks"], pd.Series(1 / (1 + np.exp(-scores)), index=["Ada", "Bob"]))
        np.testing.assert_allclose(names["risks"], names["own_risks"], atol=0.02)

    def test_each_hospital_adapts_a_private_model_of_its_own_and_no_job_accepts_it(self) -> None:
        random = np.random.default_rng(1)
        frame = pd.DataFrame({"hospital": np.arange(1500) % 3, "x": random.uniform(-2, 2, 1500).round(2)})
        frame["sick"] = frame.x + 2 * (frame.hospital - 1) + random.logistic(size=1500) > 0
        keys = {"inputs": ["x"], "epsilon": 8, "evaluation": {"always-hold-out": True}}
        with self.subTest("compare=False trains only the federated model"):
            quick = fa.simulation(frame, compare=False, out=self.folder).train("sick", **keys)
            self.assertEqual(list(quick.tables["comparison"].model), ["federated"])
        study = fa.simulation(frame, out=self.folder)
        fit = study.train("sick", **keys)
        hospitals = [frame[frame.hospital == number] for number in (0, 2)]

        models = [fit.adapt(own.drop(columns="hospital"), participant=True) for own in hospitals]

        for model, own in zip(models, hospitals):
            self.assertAlmostEqual(model.predict(own).mean(), own.sick.mean(), delta=0.02)
        self.assertEqual(list(fit.tables["comparison"].model).count("adapted"), 3)
        self.assertEqual(list(fit.tables["own_patients"].model[::3]), ["alone", "federated", "adapted"])
        with self.assertRaisesRegex(fa.JobError, "contains its patient data"):
            study.validate(models[0])
        with self.assertRaisesRegex(fa.JobError, "contains its patient data"):
            study.train("sick", inputs=["x"], training={"algorithm": "fedavg"}, start_from=models[0])

    def test_the_storage_of_a_column_does_not_decide_its_meaning(self) -> None:
        rows = np.arange(80)
        stays = [datetime.timedelta(days=int(row % 7), hours=12) for row in rows]
        frame = self.frame.assign(
            stay=pd.Series(stays, self.frame.index, dtype=object), sex=np.where(rows < 8, 9, 1 + rows % 2)
        )
        frame.attrs["variable_value_labels"] = {"sex": {1.0: "Male", 2.0: "Female", 9.0: "unknown"}}
        frame.attrs["missing_ranges"] = {"sex": [{"lo": 9, "hi": 9}]}

        fit = fa.simulation(frame, "centre", out=self.folder).glm("stay ~ C(sex, Treatment(2))")

        self.assertEqual(fit.nobs, 72)
        self.assertAlmostEqual(fit.params.iloc[0], np.mean(rows[9::2] % 7) + 0.5)
        self.assertIn("Male vs Female", str(fit.summary()))

    def test_a_named_index_is_a_column(self) -> None:
        visits = self.frame.loc[self.frame.index.repeat(3)].rename_axis("person").set_index("centre", append=True)

        fit = fa.simulation(visits, "centre", "person", out=self.folder).glm("sick ~ arm", family="binomial")

        self.assertEqual(fit.json["patients"]["used"], 80)
        self.assertAlmostEqual(math.exp(fit.params["armnew"]), 9, places=5)
        self.assertTrue(fit.predict(visits).index.equals(visits.index))

    def test_a_table_of_polars_or_arrow_is_converted(self) -> None:
        table = mock.Mock(spec=["to_pandas"], to_pandas=lambda: self.frame)

        fit = fa.simulation(table, hospital="centre", out=self.folder).glm("sick ~ arm", family="binomial")

        self.assertAlmostEqual(fit.predict(table).iloc[0], 0.25, places=5)

    def test_an_ordinal_outcome_needs_an_order_that_a_person_gave(self) -> None:
        pain = pd.Categorical(np.array(["mild", "none", "severe"])[np.arange(80) // 3 % 3])
        with self.assertRaisesRegex(fa.JobError, "only sorted alphabetically"):
            fa.simulation(self.frame.assign(pain=pain), "centre", out=self.folder).glm("pain ~ arm", "ordinal")

        study = fa.simulation(self.frame.assign(pain=pain.as_ordered()), "centre", out=self.folder)

        with self.assertWarnsRegex(fa.JobWarning, "alphabetical order: mild, none, severe"):
            self.assertIn("mild|none", study.glm("pain ~ arm", "ordinal").params)
        ordered = study.glm("factor(pain, levels = c('none', 'mild', 'severe')) ~ arm", "ordinal")
        self.assertIn("none|mild", ordered.params)

    def test_a_warning_of_the_result_is_a_warning_at_the_callers_line(self) -> None:
        with self.assertWarnsRegex(fa.JobWarning, "FA-4061") as caught:
            self.study.glm("sick ~ arm + I(arm == 'new')", family="binomial")

        self.assertEqual(caught.filename, __file__)

    def test_a_cell_shows_the_figure_of_metrics_and_each_warning_once(self) -> None:
        random = np.random.default_rng(1)
        frame = pd.DataFrame({"hospital": np.arange(1500) % 3, "x": random.uniform(-2, 2, 1500).round(2), "same": 1})
        frame["sick"] = frame.x + random.logistic(size=1500) > 0
        study = fa.simulation(frame, out=self.folder)
        for keys in {"epsilon": 3}, {"inputs": ["x", "same"]}:
            with self.subTest(keys), contextlib.redirect_stderr(io.StringIO()) as progress:
                with warnings.catch_warnings(record=True) as issued:
                    warnings.simplefilter("always")
                    fit = study.train("sick", **keys)

                cell = html.unescape(html.unescape(fit._repr_html_()))
                self.assertEqual([str(warning.message) for warning in issued], fit.warnings)
                if "inputs" in keys:
                    self.assertIn(f"has {len(fit.warnings)} warning", cell)
                for warning in fit.json["warnings"]:
                    self.assertNotIn(warning["text"], progress.getvalue() + cell + repr(fit))
                self.assertIn(f"<span>AUROC</span><b>{fit.metrics['auroc']:.3f}</b>", cell)

    def test_a_training_can_skip_the_comparison(self) -> None:
        frame = self.frame.drop(columns="name")
        self.enterContext(warnings.catch_warnings(action="ignore"))

        one = fa.simulation(frame, "centre", compare=False, out=self.folder / "a").train("sick")
        other = fa.simulation(frame, "centre", out=self.folder / "b").train("sick", compare=False)

        for fit in one, other:
            self.assertEqual(list(fit.tables["comparison"].model), ["federated"])
            self.assertNotIn("compare", fit.job)

    def test_a_refusal_is_an_exception_with_its_faults(self) -> None:
        with self.assertRaisesRegex(fa.JobError, "Did you mean 'arm'") as refusal:
            self.study.glm("sick ~ army")

        self.assertEqual((refusal.exception.exit_code, refusal.exception.code), (4, "FA-1070"))

    def test_a_job_cannot_give_a_variable_of_the_simulation_another_meaning(self) -> None:
        study = fa.simulation(self.frame, "centre", variables={"new": {"is": "arm == 'new'"}}, out=self.folder)

        with self.assertRaisesRegex(fa.JobError, "FA-1009"):
            study.glm("sick ~ new", variables={"new": {"is": "arm == 'usual'"}})

    def test_a_column_with_a_special_meaning_is_never_replaced(self) -> None:
        with self.assertRaisesRegex(ValueError, "special meaning"):
            fa.simulation(self.frame.assign(hospital=1), hospital="centre")

    def test_mock_patients_have_the_declared_order_and_no_code_for_a_missing_value(self) -> None:
        dictionary = {
            "sex": {"type": "category", "values": ["M", "F"]},
            "crp": {"type": "number", "minimum": 0, "maximum": 9, "missing": [999]},
        }

        patients = fa.mock(dictionary, patients=200)

        self.assertEqual(list(patients["sex"].cat.categories), ["M", "F"])
        self.assertLessEqual(patients["crp"].max(), 9)
        self.assertTrue(patients["crp"].isna().any())
