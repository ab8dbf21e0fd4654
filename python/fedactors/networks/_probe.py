"""Recognises a linear probe, which is a network whose only trained part is one final linear layer.

A node trains that layer as a regression on the layer's inputs. Like the export's other checks, this one tests what
the graph computes, so it does not matter how the module spells its last layer.
"""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from dataclasses import dataclass

import torch

from ._graph import WEIGHTS, Node, Program
from ._network import find_trained_inputs

# LinearProbe.cs has the same limits.
MAX_FEATURES = 16_384
MAX_WEIGHTS = 500_000


@dataclass(frozen=True)
class Probe:
    """The last layer receives ``terms_at`` features, then all terms, and then the other features."""

    weight: str
    bias: str
    features: int
    terms_at: int


def find_probe(prediction: Program, tensors: Mapping[Node, torch.Tensor], terms: Node | None) -> Probe | None:
    """Returns None for any other network, and warns if that network is nearly a probe.

    :param tensors: The values of the graph's weights and constants.
    :param terms: The graph's input with the table's terms, if it has any.
    """
    trained = [node for node in prediction.nodes if node.op == "tensor" and WEIGHTS in node.origins]
    layer_inputs = find_trained_inputs(prediction)
    if not layer_inputs or len(trained) not in (1, 2):
        return None
    layer_input = max(layer_inputs, key=lambda node: node.size)
    weight, *biases = sorted(trained, key=lambda node: (-node.size, -len(node.shape)))
    outputs = prediction.outputs[0].size
    if weight.size % outputs or any(bias.size != outputs for bias in biases):
        return None
    if not biases:
        _decline("that layer has no bias that trains", "Give it one")
        return None
    [bias] = biases
    layer = Program(prediction.outputs, {layer_input})
    is_dense = len(layer_inputs) == 1 and weight.size == outputs * layer_input.size
    if not is_dense or not _is_linear(layer, tensors, layer_input, weight, bias):
        _decline("its output is not simply that of an nn.Linear", "End the model with an nn.Linear, after any pooling,")
        return None
    if layer_input.size > MAX_FEATURES or weight.size > MAX_WEIGHTS:
        _decline(f"that layer has more than {MAX_FEATURES:,} inputs or {MAX_WEIGHTS:,} weights", "Pool the features")
        return None
    terms_at = _locate_terms(Program([layer_input]), tensors, terms) if terms else 0
    if terms_at is None:
        _decline(
            "the table's inputs do not reach that layer unchanged", "Join them with torch.cat([features, table], 1)"
        )
        return None
    features = layer_input.size - (terms.size if terms else 0)
    return Probe(weight.settings["name"], bias.settings["name"], features, terms_at)


def _decline(reason: str, remedy: str) -> None:
    warnings.warn(
        f"Only one layer trains, but the model is not a linear probe, because {reason}. It will train as a general "
        f"network, which can be far less accurate with differential privacy. {remedy} to make it a linear probe.",
        stacklevel=1,
    )


def _is_linear(
    layer: Program, tensors: Mapping[Node, torch.Tensor], layer_input: Node, weight: Node, bias: Node
) -> bool:
    """Tries small and large logits of both signs, so that no offset, ReLU or distant clamp goes unnoticed."""
    features = torch.randn(layer_input.shape)
    weights, biases = torch.randn(weight.shape), torch.randn(bias.shape)
    logits = weights.view(bias.size, -1) @ features.flatten() + biases.flatten()
    for scale in (sign * size for size in (1e-2, 1, 1e3, 1e9) for sign in (1, -1)):
        [actual] = layer.run({**tensors, layer_input: features, weight: scale * weights, bias: scale * biases})
        if not torch.allclose(actual / scale, logits, rtol=0, atol=1e-4 * layer_input.size**0.5):
            return False
    return True


def _locate_terms(frozen: Program, tensors: Mapping[Node, torch.Tensor], terms: Node) -> int | None:
    """Returns where the output holds a copy of the terms. None if it has no copy, or if more depends on them."""
    images = {node: torch.rand(node.shape) for node in frozen.nodes if node.op == "input"}

    def compute(values: torch.Tensor) -> torch.Tensor:
        return frozen.run({**tensors, **images, terms: values})[0].flatten()

    without_terms = compute(torch.zeros(terms.shape))
    trials = [sign * scale * (1 + torch.rand(terms.shape)) for scale in (1e-2, 1e3) for sign in (1, -1)]
    first = int((compute(trials[0]) != without_terms).int().argmax())
    if first + terms.size > len(without_terms):
        return None
    for values in trials:
        expected = torch.cat([without_terms[:first], values.flatten(), without_terms[first + terms.size :]])
        if not torch.equal(compute(values), expected):
            return None
    return first
