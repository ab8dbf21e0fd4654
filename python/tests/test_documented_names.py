"""The package keeps every name that a release has documented."""

import inspect
import re
import sys
import unittest
from functools import reduce
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

import fedactors

# Each line is a name, or a call with its documented parameters. Lines are only ever added.
NAMES = (Path(__file__).parents[2] / "tests" / "recorded" / "documented-python.txt").read_text().splitlines()


def has_attribute(owner, name):
    """Also finds the attributes that only the instances of a class have."""
    if hasattr(owner, name) or name in getattr(owner, "__annotations__", {}):
        return True
    classes = owner.__mro__[:-1] if inspect.isclass(owner) else []
    sources = [inspect.getsource(base) for base in classes if base.__module__.startswith("fedactors")]
    return any(re.search(rf"self\.{name}(: [^=]+)? = ", source) for source in sources)


class DocumentedNames(unittest.TestCase):
    def test_no_documented_name_or_parameter_is_lost(self):
        for line in NAMES:
            with self.subTest(line):
                path, _, parameters = line.rstrip(")").partition("(")
                *parents, name = path.split(".")
                owner = reduce(getattr, parents, fedactors)

                self.assertTrue(has_attribute(owner, name))
                if parameters:
                    current = inspect.signature(getattr(owner, name)).parameters
                    self.assertEqual([p for p in current if p in parameters.split(", ")], parameters.split(", "))
