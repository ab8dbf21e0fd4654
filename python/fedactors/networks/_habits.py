"""Probes a network for three common habits that would give a useless model without any error."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Callable

import torch
from torch import nn
from torch.nn.modules.batchnorm import _BatchNorm, _NormBase

Augment = Callable[[list[torch.Tensor]], torch.Tensor]
"""Gets one row's images, and returns one of them."""

_OVERSHOOT = 0.5  # bicubic upsampling takes probabilities up to 0.45 beyond their range
_GREYS = (0.2, 0.8)
_GREY_TOLERANCE = 0.125
_FIXED_TOLERANCE = 0.03  # for a change that is the same in every draw
_AUGMENT_DRAWS = 32
_MIN_BATCHES = 30  # with the default momentum, the initial statistics then have a weight of 4%
_MAX_TRIAL_CALLS = 20
_MIN_SATURATED_PROBES = 3


def returns_probabilities(predict: Callable[[], torch.Tensor], weights: Sequence[torch.Tensor], is_class: bool) -> bool:
    """Whether no values of these weights give logits, because the outputs are probabilities, a multiple of them,
    or their logarithms.

    :param is_class: Whether the node applies a softmax, for which log-probabilities are valid logits.
    """
    has_positive = is_below_range = False
    floors, peaks = [], []
    for output in _vary_weights(predict, weights):
        output = output[~output.isnan()]
        if not output.numel():
            continue
        floors.append(output.min().item())
        peaks.append(output.max().item())
        has_positive |= peaks[-1] > 0
        # A cosine is a small logit, but unlike a probability it can be negative on average.
        is_below_range |= bool(output.mean() < -1e-4) or floors[-1] < -_OVERSHOOT
        if is_below_range and (has_positive or is_class):
            return False
    if max(peaks, default=0) > 1 + _OVERSHOOT:
        return _is_saturated(floors, peaks)
    return has_positive or min(floors, default=0) < 0


def _is_saturated(floors: Sequence[float], peaks: Sequence[float]) -> bool:
    """Whether the outputs reach 0 and keep stopping at one ceiling, as percentages do. Those of a ReLU keep growing."""
    ceiling = max(peaks)
    saturated = sum(peak > 0.99 * ceiling for peak in peaks)
    return saturated >= _MIN_SATURATED_PROBES and min(floors) < 0.01 * ceiling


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


def is_preprocessing(augment: Augment, shapes: Sequence[Sequence[int]], place: int) -> bool:
    """Whether an augmentation changes every image in a way that predictions would lack.

    :param place: Which of the row's images it returns.
    """
    if _is_fixed_change(augment, shapes, place):
        return True
    greys = [torch.tensor(_GREYS)[:, None].expand(2, shape[0]) for shape in shapes]
    # Only colours reveal that channels are swapped or mixed.
    ramps = [torch.linspace(*_GREYS, shape[0]) for shape in shapes]
    colours = [torch.stack([ramp, ramp.roll(1)]) if len(ramp) > 1 else grey for ramp, grey in zip(ramps, greys)]
    return any(_changes_levels(augment, shapes, levels, place) for levels in (greys, colours))


def _is_fixed_change(augment: Augment, shapes: Sequence[Sequence[int]], place: int) -> bool:
    """Whether every draw gives the same image, and that is not the original."""
    images = [torch.rand(1, *shape) for shape in shapes]
    draws = (_draw(augment, images, seed) for seed in range(_AUGMENT_DRAWS))
    first = next(draws)
    return not _is_same(first, images[place][0]) and all(_is_same(first, other) for other in draws)


def _is_same(image: torch.Tensor, other: torch.Tensor) -> bool:
    return image.shape == other.shape and torch.allclose(image, other, atol=_FIXED_TOLERANCE)


def _draw(augment: Augment, images: Sequence[torch.Tensor], seed: int) -> torch.Tensor:
    torch.default_generator.manual_seed(seed)
    return augment([image.clone() for image in images])[0].float()


def _changes_levels(
    augment: Augment, shapes: Sequence[Sequence[int]], levels: Sequence[torch.Tensor], place: int
) -> bool:
    """Whether the brightness or contrast of two plain images lies outside the range of their augmented versions.

    :param levels: For each of the row's images, the value of each channel in both plain images.
    """
    dark, bright = ([_fill(shape, own[k]) for shape, own in zip(shapes, levels)] for k in range(2))
    errors = []
    for seed in range(_AUGMENT_DRAWS):
        changed = [_draw(augment, images, seed).flatten(1) for images in (dark, bright)]
        if len(changed[0]) != shapes[place][0]:
            return True
        errors.append(_measure_errors(changed[0], changed[1], levels[place]))
        so_far = torch.stack(errors)
        is_fixed = torch.allclose(so_far, errors[0], atol=1e-3, equal_nan=True)
        tolerance = _FIXED_TOLERANCE if is_fixed else _GREY_TOLERANCE
        is_covered = (so_far <= tolerance).any(0) & (so_far >= -tolerance).any(0)
        if is_covered.flatten(1).all(1).any():
            return False
    return True


def _fill(shape: Sequence[int], levels: torch.Tensor) -> torch.Tensor:
    return levels.view(-1, *[1] * (len(shape) - 1)) + 0.05 * (torch.rand(1, *shape) - 0.5)


def _measure_errors(dark: torch.Tensor, bright: torch.Tensor, levels: torch.Tensor) -> torch.Tensor:
    """Returns each channel's error in both images and in their difference, once by medians and once by means."""
    pair = torch.stack([dark, bright])
    # Padding and cutout fill both images alike, so the median skips such pixels. Dropout preserves only the mean.
    medians = pair.masked_fill(dark == bright, torch.nan).nanmedian(2).values
    errors = torch.stack([medians, pair.mean(2)]) - levels
    return torch.cat([errors, errors.diff(dim=1)], 1)


def find_untrained_norms(model: nn.Module) -> list[str]:
    """Names the layers whose running statistics are missing, initial, or from only a few batches."""
    layers = {
        name: layer
        for name, layer in model.named_modules()
        if isinstance(layer, _BatchNorm) or (isinstance(layer, _NormBase) and layer.track_running_stats)
    }
    # Old checkpoints have no count, so a trial call leaves their trained statistics with a count of 1.
    has_old_checkpoint = any(
        _has_low_count(layer) and _began_trained(layer, _count_batches(layer)) for layer in layers.values()
    )
    return [name for name, layer in layers.items() if _is_untrained(layer, has_old_checkpoint)]


def _is_untrained(layer: _NormBase, has_old_checkpoint: bool) -> bool:
    if layer.running_mean is None or layer.running_var is None:
        return True
    if (layer.running_mean == 0).all() and (layer.running_var == 1).all():
        return True
    if not isinstance(layer, _BatchNorm):
        return _may_be_new(layer, _MAX_TRIAL_CALLS)  # InstanceNorm does not count its batches
    if not _has_low_count(layer):
        return False
    batches = _count_batches(layer)
    # A new head on an old checkpoint has the same count as the trained layers.
    is_new_head = layer.affine and _may_be_new(layer, batches)
    return not has_old_checkpoint or is_new_head or _is_near_start(layer, batches)


def _may_be_new(layer: _NormBase, batches: int) -> bool:
    """Whether neither the bias nor the variances show any training before these batches."""
    has_trained_bias = layer.bias is not None and bool(layer.bias.any())
    return not has_trained_bias and not _began_trained(layer, batches)


def _has_low_count(layer: _NormBase) -> bool:
    if layer.num_batches_tracked is None:
        return False
    # A smaller momentum needs more batches to leave the initial statistics as little weight.
    needed = _MIN_BATCHES * max(1, 0.1 / (layer.momentum or 1))
    return 0 < _count_batches(layer) < needed


def _count_batches(layer: _NormBase) -> int:
    assert layer.num_batches_tracked is not None
    return int(layer.num_batches_tracked)


def _began_trained(layer: _NormBase, batches: int) -> bool:
    """Whether a variance is smaller than these batches could have made the initial variance of 1."""
    assert layer.running_var is not None
    return bool(layer.running_var.min() < 0.99 * _weigh_start(layer, batches))


def _is_near_start(layer: _NormBase, batches: int) -> bool:
    assert layer.running_var is not None
    reach = 1 - _weigh_start(layer, batches)
    return bool((layer.running_var - 1).abs().max() <= 1.01 * reach)


def _weigh_start(layer: _NormBase, batches: int) -> float:
    """Returns the weight that the initial statistics keep. Without a momentum, the first batch replaces them."""
    return 0 if layer.momentum is None else (1 - layer.momentum) ** batches
