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
# R itself has no Firth's regression. These are the modified scoring steps of Firth (1993).
_FIRTH = f"""x <- model.matrix({_MODEL}, d); beta <- numeric(ncol(x))
    repeat {{
      p <- plogis(drop(x %*% beta)); root <- x * sqrt(p * (1 - p)); inverse <- solve(crossprod(root))
      step <- inverse %*% crossprod(x, d$died - p + rowSums(root %*% inverse * root) * (0.5 - p))
      beta <- beta + step
      if (max(abs(step)) < 1e-8) break
    }}"""
_PARTS = "split(d, d$hospital)"
_WEIGHTS = "d$w <- 1 / abs(1 - d$treated - fitted(glm(treated ~ SUM, binomial, d)))"
_SCORE = "d$score <- 0.5 * d$x0 + 0.25 * d$x1"

_LOGISTIC = Case(_regress("binomial", _MODEL), f"summary(glm({_MODEL}, binomial, d))")
_TABLE = Case(
    "analysis = describe, by = treated, inputs = [LIST, stage, died]",
    "for (x in with(d, list(LIST))) { by(x, d$treated, quantile); t.test(x ~ d$treated); kruskal.test(x, d$treated) }",
)
_COX = Case(_regress("cox", _HAZARD), f"cox.zph(coxph(Surv(time, died) ~ {_IN_HOSPITALS}, d, x = TRUE))")
_VALIDATION = Case(
    'analysis = validate, target = died, prediction = "plogis(0.5 * x0 + 0.25 * x1)"',
    f"{_SCORE}; concordance(died ~ score, d); glm(died ~ score, binomial, d)",
)
_PROPENSITY = Case(
    _regress("binomial", "died ~ treated", 'propensity.formula = "treated ~ SUM"'),
    f"{_WEIGHTS}; glm(died ~ treated, quasibinomial, d, weights = w)",
)
_TRAINING = Case("target = died, inputs = [treated, LIST]", _LOGISTIC.in_r)
_PERCEPTRON = Case(
    f"{_TRAINING.keys}, model.kind = mlp",
    f"nnet::nnet({_MODEL}, d, size = 32, entropy = TRUE, trace = FALSE)",
    rows=2_000,
)
_LINEAR = Case(_regress("gaussian", "days ~ treated + SUM"), "summary(lm(days ~ treated + SUM, d))")
_POISSON = Case(_regress("poisson", _MODEL), f"summary(glm({_MODEL}, poisson, d))")
_PIECEWISE = Case(
    _regress("piecewise-exponential", "Surv(days, died) ~ treated + SUM", f"times = [{_CUTS}]"),
    f"rows <- survSplit(Surv(days, died) ~ treated + SUM, d, cut = c({_CUTS}), episode = 'year');"
    f"glm({_MODEL} + factor(year) + offset(log(days - tstart)), poisson, rows)",
)
_EFFECTS = Case(
    _regress("binomial", _MODEL, 'effects = treated, subgroups = ["x0 > 0"], contrasts.both = "x0 + x1"'),
    f"fit <- glm({_MODEL}, binomial, d); glm({_MODEL} + treated * I(x0 > 0), binomial, d);"
    "for (arm in 0:1) predict(fit, transform(d, treated = arm), 'response', se.fit = TRUE)",
)
_INCIDENCE = Case(
    'analysis = survival, formula = "Surv(days, ending) ~ treated"',
    "survfit(Surv(days, ending) ~ treated, d)",
    most_rows_in_r=10_000,
)
_WEIGHTED_CURVES = Case(
    f'{_curves("days").keys}, rmean = 1800, propensity.formula = "treated ~ SUM"',
    f"{_WEIGHTS}; summary(survfit(Surv(days, died) ~ treated, d, weights = w, robust = FALSE), rmean = 1800);"
    "coxph(Surv(days, died) ~ treated, d, weights = w, robust = TRUE)",
)
_COMPARISON = Case(
    f'{_VALIDATION.keys}, compare-with = "plogis(x0)", subgroups = [treated]',
    f"{_SCORE}; fit <- glm(died ~ score, binomial, d); concordance(fit, glm(died ~ x0, binomial, d));"
    "for (part in split(d, d$treated)) concordance(died ~ score, part)",
)

CASES = {
    "logistic": _LOGISTIC,
    "logistic-wide": _LOGISTIC._replace(columns=49, widens=True),
    "firth": Case(_regress("binomial", _MODEL, "firth = on"), _FIRTH),
    "likelihood-ratio": Case(
        _regress("binomial", _MODEL, "test = lrt"), f"drop1(glm({_MODEL}, binomial, d), test = 'LRT')"
    ),
    "effects": _EFFECTS,
    "by-hospital": Case(
        _regress("binomial", _MODEL, "by-hospital = on"),
        f"for (part in c(list(d), {_PARTS})) glm({_MODEL}, binomial, part)",
    ),
    "leave-one-out": Case(
        _regress("binomial", _MODEL, "leave-one-hospital-out = on"),
        f"{_LOGISTIC.in_r}; for (part in {_PARTS}) {{"
        f"fit <- glm({_MODEL}, binomial, d[d$hospital != part$hospital[1], ]); concordance(fit, newdata = part) }}",
    ),
    "linear": _LINEAR,
    "poisson": _POISSON,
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
    "curves-weighted": _WEIGHTED_CURVES,
    "incidence": _INCIDENCE,
    "cox": _COX,
    "cox-risks": Case(
        _regress("cox", _HAZARD, "times = [365, 1825]"),
        f"fit <- coxph(Surv(time, died) ~ {_IN_HOSPITALS}, d, x = TRUE); cox.zph(fit); basehaz(fit); predict(fit)",
    ),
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
    "piecewise": _PIECEWISE,
    "validation": _VALIDATION,
    "comparison": _COMPARISON,
    "training": _TRAINING,
    "perceptron": _PERCEPTRON,
    "private-logistic": _LOGISTIC.add_privacy(),
    "private-linear": _LINEAR.add_privacy(),
    "private-poisson": _POISSON.add_privacy(),
    "private-effects": _EFFECTS.add_privacy(),
    "private-propensity": _PROPENSITY.add_privacy(),
    "private-table-1": _TABLE.add_privacy(),
    "private-curves": _curves("days").add_privacy(),
    "private-curves-weighted": _WEIGHTED_CURVES.add_privacy(),
    "private-incidence": _INCIDENCE.add_privacy(),
    "private-cox": _COX.add_privacy(),
    "private-piecewise": _PIECEWISE.add_privacy(),
    "private-validation": _VALIDATION.add_privacy(),
    "private-comparison": _COMPARISON.add_privacy(),
    "private-training": _TRAINING.add_privacy(),
    "private-perceptron": _PERCEPTRON.add_privacy(),
}
