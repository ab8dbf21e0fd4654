"""The analyses that Breadth times. In their texts, SUM stands for x0 + x1 + ... and LIST for x0, x1, ..."""

from __future__ import annotations

from typing import NamedTuple


class Case(NamedTuple):
    keys: str
    """Of the job."""
    in_r: str
    """The same work on the pooled table d."""
    rows: int = 10_000
    columns: int = 8
    widens: bool = False
    """Whether the large size has ten times the columns. Otherwise it has ten times the rows."""
    most_rows_in_r: int = 100_000
    """R's usual functions need minutes or gigabytes for more."""

    def list_sizes(self) -> list[tuple[int, int]]:
        large = (self.rows, 10 * self.columns) if self.widens else (10 * self.rows, self.columns)
        return [(self.rows, self.columns), large]

    def add_privacy(self) -> Case:
        return self._replace(keys=f"{self.keys}\nprivacy.epsilon = 3")


def fill(text: str, columns: int) -> str:
    names = [f"x{k}" for k in range(columns)]
    return text.replace("SUM", " + ".join(names)).replace("LIST", ", ".join(names))


def _regress(family: str, formula: str, more: str = "") -> str:
    return f'analysis = regression, family = {family}, formula = "{formula}"\n{more}'


def _curves(time: str) -> Case:
    formula = f"Surv({time}, died) ~ treated"
    in_r = f"survfit({formula}, d); survdiff({formula} + strata(hospital), d)"
    return Case(f'analysis = survival, formula = "{formula}"', in_r)


_MODEL = "died ~ treated + SUM"
_HAZARD = "Surv(time, died) ~ treated + SUM"
_LABS = f"{_MODEL} + lab0 + lab1 + lab2 + lab3"
_SPLINES = "died ~ " + " + ".join(f"ns(x{k}, knots = c(-1, 0, 1), Boundary.knots = c(-2, 2))" for k in range(8))
_CUTS = ", ".join(str(365 * year) for year in range(1, 11))
_IN_HOSPITALS = "treated + SUM + strata(hospital)"

_LOGISTIC = Case(_regress("binomial", _MODEL), f"summary(glm({_MODEL}, binomial, d))")
_TABLE = Case(
    "analysis = describe, by = treated, inputs = [LIST, stage, died]",
    "for (x in with(d, list(LIST))) { by(x, d$treated, quantile); t.test(x ~ d$treated); kruskal.test(x, d$treated) }",
)
_COX = Case(_regress("cox", _HAZARD), f"cox.zph(coxph(Surv(time, died) ~ {_IN_HOSPITALS}, d, x = TRUE))")
_VALIDATION = Case(
    'analysis = validate, target = died, prediction = "plogis(0.5 * x0 + 0.25 * x1)"',
    "d$score <- 0.5 * d$x0 + 0.25 * d$x1; concordance(died ~ score, d); glm(died ~ score, binomial, d)",
)
_PROPENSITY = Case(
    _regress("binomial", "died ~ treated", 'propensity.formula = "treated ~ SUM"'),
    "p <- fitted(glm(treated ~ SUM, binomial, d));"
    "glm(died ~ treated, quasibinomial, d, weights = 1 / abs(1 - treated - p))",
)
_TRAINING = Case("target = died, inputs = [treated, LIST]", _LOGISTIC.in_r)
_PERCEPTRON = Case(
    f"{_TRAINING.keys}, model.kind = mlp",
    f"nnet::nnet({_MODEL}, d, size = 32, entropy = TRUE, trace = FALSE)",
    rows=2_000,
)

CASES = {
    "logistic": _LOGISTIC,
    "logistic-wide": _LOGISTIC._replace(columns=49, widens=True),
    "linear": Case(_regress("gaussian", "days ~ treated + SUM"), "summary(lm(days ~ treated + SUM, d))"),
    "poisson": Case(_regress("poisson", _MODEL), f"summary(glm({_MODEL}, poisson, d))"),
    "negative-binomial": Case(_regress("negative-binomial", "days ~ SUM"), "MASS::glm.nb(days ~ SUM, d)"),
    "splines": Case(_regress("binomial", _SPLINES), f"glm({_SPLINES}, binomial, d)"),
    "ordinal": Case(_regress("ordinal", "stage ~ treated + SUM"), "MASS::polr(stage ~ treated + SUM, d, Hess = TRUE)"),
    "multinomial": Case(
        _regress("multinomial", "stage ~ treated + SUM"), "nnet::multinom(stage ~ treated + SUM, d, trace = FALSE)"
    ),
    "mixed": Case(
        _regress("binomial", f"{_MODEL} + (1 | hospital)"),
        f"lme4::glmer({_MODEL} + (1 | hospital), d, binomial)",
        most_rows_in_r=10_000,
    ),
    "imputation": Case(
        _regress("binomial", _LABS, "mice { m = 5, maxit = 10 }"),
        f"filled <- mice::mice(d[all.vars({_LABS})], 5, 'norm', maxit = 10, printFlag = FALSE);"
        f"mice::pool(with(filled, glm({_LABS}, binomial)))",
        rows=2_000,
    ),
    "propensity": _PROPENSITY,
    "table-1": _TABLE,
    "table-1-wide": _TABLE._replace(columns=49, widens=True),
    "curves": _curves("days"),
    "curves-exact": _curves("time"),
    "cox": _COX,
    "cox-wide": Case(
        _regress("cox", "Surv(days, died) ~ treated + SUM"),
        f"coxph(Surv(days, died) ~ {_IN_HOSPITALS}, d)",
        columns=49,
        widens=True,
    ),
    "cox-entries": Case(
        _regress("cox", "Surv(entry, time, died) ~ treated + SUM", "errors = hc0"),
        f"coxph(Surv(entry, time, died) ~ {_IN_HOSPITALS}, d, id = seq_len(nrow(d)), robust = TRUE)",
    ),
    "fine-gray": Case(
        _regress("fine-gray", "Surv(time, ending) ~ treated + SUM", "etype = relapse"),
        "d$who <- seq_len(nrow(d));"
        f"rows <- finegray(Surv(time, ending) ~ who + hospital + {_IN_HOSPITALS}, d, etype = 'relapse');"
        f"coxph(Surv(fgstart, fgstop, fgstatus) ~ {_IN_HOSPITALS}, rows, weights = fgwt, cluster = who)",
        most_rows_in_r=10_000,
    ),
    "piecewise": Case(
        _regress("piecewise-exponential", "Surv(days, died) ~ treated + SUM", f"times = [{_CUTS}]"),
        f"rows <- survSplit(Surv(days, died) ~ treated + SUM, d, cut = c({_CUTS}), episode = 'year');"
        f"glm({_MODEL} + factor(year) + offset(log(days - tstart)), poisson, rows)",
    ),
    "validation": _VALIDATION,
    "training": _TRAINING,
    "perceptron": _PERCEPTRON,
    "private-logistic": _LOGISTIC.add_privacy(),
    "private-propensity": _PROPENSITY.add_privacy(),
    "private-table-1": _TABLE.add_privacy(),
    "private-curves": _curves("days").add_privacy(),
    "private-cox": _COX.add_privacy(),
    "private-validation": _VALIDATION.add_privacy(),
    "private-training": _TRAINING.add_privacy(),
    "private-perceptron": _PERCEPTRON.add_privacy(),
}
