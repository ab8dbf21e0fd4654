"""Probes a network for three common habits that would give a useless model without any error."""

from __future__ import annotations

from typing import Callable, Iterator, Sequence

import torch
from torch import nn
from torch.nn.modules.batchnorm import _BatchNorm, _NormBase

_OVERSHOOT = 0.5  # bicubic upsampling takes probabilities up to 0.45 beyond their range
_GREYS = (0.2, 0.8)
_GREY_TOLERANCE = 0.125
_FIXED_TOLERANCE = 0.03  # for a change that is the same in every draw
_AUGMENT_DRAWS = 32
_MIN_BATCHES = 30  # with the default momentum, the initial statistics then have a weight of 4%
_TRIAL_CALLS = 5


def returns_probabilities(predict: Callable[[], torch.Tensor], weights: Sequence[torch.Tensor], is_class: bool) -> bool:
    """Whether no values of these weights give logits, because the outputs are probabilities or their logarithms.

    :param is_class: Whether the node applies a softmax, for which log-probabilities are valid logits.
    """
    has_positive = has_negative = leaves_range = False
    for output in _vary_weights(predict, weights):
        output = output[~output.isnan()]
        has_positive |= bool((output > 0).any())
        has_negative |= bool((output < 0).any())
        # A cosine is a small logit, but unlike a probability it can be negative on average.
        leaves_range |= bool(output.mean() < -1e-4)
        leaves_range |= bool(((output - 0.5).abs() > 0.5 + _OVERSHOOT).any())
        if leaves_range and (has_positive or is_class):
            return False
    return has_positive or has_negative


def _vary_weights(predict: Callable[[], torch.Tensor], weights: Sequence[torch.Tensor]) -> Iterator[torch.Tensor]:
    """Yields the outputs for ever larger changes. The last layer also changes alone, because that cannot overflow."""
    for scale in (0.25, 1, 4, 16, 64, 256):
        for changed in (weights[-2:], weights):
            starts = [weight.clone() for weight in changed]
            steps = [scale * torch.randn_like(weight) / weight.shape[1:].numel() ** 0.5 for weight in changed]
            for sign in (1, -1):
                for weight, step in zip(changed, steps):
                    weight += sign * step
                output = predict().to(torch.float32, copy=True)
                for weight, start in zip(changed, starts):
                    weight.copy_(start)
                yield output


def changes_scale(augment: Callable[[list[torch.Tensor]], torch.Tensor], shapes: Sequence[Sequence[int]]) -> bool:
    """Whether the brightness or contrast of a plain image lies outside the range that its augmented versions cover.

    :param augment: Gets one row's images, and returns one of them.
    """
    dark, bright = ([grey + 0.05 * (torch.rand(1, *shape) - 0.5) for shape in shapes] for grey in _GREYS)
    errors = []
    for seed in range(_AUGMENT_DRAWS):
        changed = []
        for images in (dark, bright):
            torch.default_generator.manual_seed(seed)
            changed.append(augment([image.clone() for image in images])[0].float().flatten(1))
        errors.append(_measure_errors(*changed))
        so_far = torch.stack(errors)
        is_fixed = torch.allclose(so_far, errors[0], atol=1e-3, equal_nan=True)
        tolerance = _FIXED_TOLERANCE if is_fixed else _GREY_TOLERANCE
        is_covered = (so_far <= tolerance).any(0) & (so_far >= -tolerance).any(0)
        if is_covered.flatten(1).all(1).any():
            return False
    return True


def _measure_errors(dark: torch.Tensor, bright: torch.Tensor) -> torch.Tensor:
    """Returns each channel's error in both greys and in their difference, once by medians and once by means."""
    pair = torch.stack([dark, bright])
    # Padding and cutout fill both images alike, so the median skips such pixels. Dropout preserves only the mean.
    medians = pair.masked_fill(dark == bright, torch.nan).nanmedian(2).values
    errors = torch.stack([medians, pair.mean(2)]) - torch.tensor(_GREYS)[:, None]
    return torch.cat([errors, errors.diff(dim=1)], 1)


def find_untrained_norms(model: nn.Module) -> list[str]:
    """Names the layers whose running statistics are missing, initial, or from only a few batches."""
    layers = {
        name: layer for name, layer in model.named_modules()
        if isinstance(layer, _BatchNorm) or (isinstance(layer, _NormBase) and layer.track_running_stats)}
    # Old checkpoints have no count, so a trial call leaves their trained statistics with a count of 1.
    has_old_checkpoint = any(_has_low_count(layer) and _began_trained(layer) for layer in layers.values())
    return [name for name, layer in layers.items() if _is_untrained(layer, has_old_checkpoint)]


def _is_untrained(layer: _NormBase, has_old_checkpoint: bool) -> bool:
    if layer.running_mean is None:
        return True
    if (layer.running_mean == 0).all() and (layer.running_var == 1).all():
        return True
    if not isinstance(layer, _BatchNorm):
        return _is_near_start(layer, _TRIAL_CALLS)  # InstanceNorm does not count its batches
    if not _has_low_count(layer):
        return False
    return not has_old_checkpoint or _is_near_start(layer, int(layer.num_batches_tracked))


def _has_low_count(layer: _NormBase) -> bool:
    if layer.num_batches_tracked is None:
        return False
    # A smaller momentum needs more batches to leave the initial statistics as little weight.
    needed = _MIN_BATCHES * max(1, 0.1 / (layer.momentum or 1))
    return 0 < layer.num_batches_tracked < needed


def _began_trained(layer: _NormBase) -> bool:
    """Whether a variance is smaller than the counted batches could have made the initial variance of 1."""
    return bool(layer.running_var.min() < 0.99 * _weigh_start(layer, int(layer.num_batches_tracked)))


def _is_near_start(layer: _NormBase, batches: int) -> bool:
    reach = 1 - _weigh_start(layer, batches)
    return bool((layer.running_var - 1).abs().max() <= 1.01 * reach)


def _weigh_start(layer: _NormBase, batches: int) -> float:
    """Returns the weight that the initial statistics keep. Without a momentum, the first batch replaces them."""
    return 0 if layer.momentum is None else (1 - layer.momentum) ** batches
