"""Runs a client written for Flower's ``NumPyClient``. Flower itself is not needed."""

from __future__ import annotations

import logging
from typing import Any, Dict, Iterable, List, Mapping, Optional, Protocol, Tuple

import numpy as np

import fedactors

from ._layout import to_array

Arrays = List[np.ndarray]

_log = logging.getLogger("fedactors")


class NumPyClient(Protocol):
    """The methods that are called. Your class need not inherit from this one."""

    def get_parameters(self, config: Dict[str, Any]) -> Arrays: ...

    def fit(self, parameters: Arrays, config: Dict[str, Any]) -> Tuple[Arrays, int, Dict[str, Any]]: ...

    def evaluate(self, parameters: Arrays, config: Dict[str, Any]) -> Tuple[float, int, Dict[str, Any]]: ...


def run(client: NumPyClient, config: Optional[Mapping[str, Any]] = None, names: Optional[Iterable[str]] = None) -> None:
    """Takes part with a client until there is no further task.

    A task that trains calls ``fit``. A task that tests calls ``evaluate``. The numbers in the metrics of ``evaluate``
    become metrics of the job, and its loss is ``test-loss``. The keys ``predictions`` and ``outcomes`` have
    the meaning that ``fedactors.send`` gives them. The training loss is ``train_loss`` or ``loss`` in the metrics of
    ``fit``.

    :param config: Handed to ``fit`` and ``evaluate``, together with the job's settings, ``server_round``, ``seed``,
        and the folders ``data`` and ``folder``.
    :param names: The name of each array of ``get_parameters``, for example ``model.state_dict()``. Left out: the names
        of the PyTorch model that holds exactly these arrays, among the client's attributes and its module's variables.
    """
    start = client.get_parameters({})
    keys = _find_names(client, start) if names is None else list(names)
    fedactors.init(_name(keys, start))
    while fedactors.is_running():
        task = fedactors.receive()
        facts = {"server_round": task.round, "seed": task.seed, "data": str(task.data), "folder": str(task.folder)}
        settings = {**(config or {}), **task.settings, **facts}
        parameters = list(task.weights.values())
        if task.round == 0:
            fedactors.send(task.weights, patients=0, **_evaluate(client, parameters, settings))
            continue
        parameters, patients, training = client.fit(parameters, settings)
        fedactors.send(_name(keys, parameters), patients, training.get("train_loss", training.get("loss")))


def _evaluate(client: NumPyClient, parameters: Arrays, settings: Dict[str, Any]) -> Dict[str, Any]:
    """Returns the arguments of ``send`` that describe the received model."""
    loss, tested, figures = client.evaluate(list(parameters), settings)
    if tested == 0:
        return {}
    sent = {"test-loss": loss, **figures}
    metrics = {name: value for name, value in sent.items() if not isinstance(value, (str, bytes))}
    predictions = metrics.pop("predictions", None)
    outcomes = metrics.pop("outcomes", None)
    return {"predictions": predictions, "outcomes": outcomes, "metrics": metrics}


def _name(names: List[str], arrays: Arrays) -> Dict[str, np.ndarray]:
    if len(names) != len(arrays):
        raise ValueError(f"There are {len(names)} names, but the client gave {len(arrays)} arrays.")
    return dict(zip(names, arrays))


def _find_names(client: NumPyClient, arrays: Arrays) -> List[str]:
    variables = getattr(client.get_parameters, "__globals__", {})
    for model in [*getattr(client, "__dict__", {}).values(), *variables.values()]:
        if isinstance(model, type) or not hasattr(type(model), "state_dict"):
            continue
        state = model.state_dict()
        if len(state) == len(arrays) and all(map(np.array_equal, map(to_array, state.values()), arrays)):
            return list(state)
    _log.warning(
        "The client's arrays have no names, so they are numbered. FedActors cannot tell BatchNorm's statistics from "
        "weights then. Give the names: fedactors.flower.run(client, names=model.state_dict())."
    )
    return [f"{index:04}" for index in range(len(arrays))]
