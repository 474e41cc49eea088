"""Writes the API reference with pdoc: `generate.py DIRECTORY VERSION`. `npm run library-reference` runs it.

pdoc's command line can neither order the members nor report those without a docstring.
"""

import sys
import warnings
from collections.abc import Iterator
from pathlib import Path

import pdoc
from pdoc.doc import Class, Module

HERE = Path(__file__).parent
MODULES = ["client", "handles", "scheduler", "events", "offers", "executor_driver", "pool", "store", "lease", "errors"]
"""The modules that define the public names, in the order of the page."""
FIRST = ["connect", "executor", "Executor"]
"""The names that precede the others of their module."""
TYPES = ["mesoctl.generated.mesos", "mesoctl.generated.types"]
"""The modules of generated dictionary types."""
RETURNED_ONLY = ["Change", "Client", "EventStream", "Executor", "Lease", "Offer", "Pool", "Run", "Scheduler"]
RETURNED_ONLY += ["Store", "StoreLease", "Task"]
"""The classes whose constructors only the library calls."""


def arrange(package: Module) -> None:
    """Order the members by subject, and restore the docstrings that re-exported variables lose."""
    ordered = {}
    for module in MODULES:
        defined = Module.from_name(f"mesoctl.{module}").members
        for name in sorted(defined, key=lambda name: name not in FIRST):
            if member := package.members.get(name):
                member.docstring = member.docstring or defined[name].docstring
                ordered[name] = member
    package.members = ordered | package.members
    for name in RETURNED_ONLY:
        del package.members[name].members["__init__"]


def find_undocumented(parent: Module | Class) -> Iterator[str]:
    for member in parent.own_members:
        if member.name.startswith("_"):
            continue
        if not member.docstring:
            yield member.fullname
        if isinstance(member, Class):
            yield from find_undocumented(member)


def main(directory: str, version: str) -> None:
    # pdoc would link to private bases and to the methods of dict, which have no entries.
    for name in TYPES:
        for message in Module.from_name(name).classes:
            message.bases = []
            message.members = {key: message.members[key] for key in message.obj.__annotations__}

    package = Module.from_name("mesoctl")
    package.docstring = (HERE / "overview.md").read_text(encoding="utf-8")
    package.submodules = []
    arrange(package)
    if undocumented := list(find_undocumented(package)):
        sys.exit("These public names need a docstring:\n" + "\n".join(undocumented))

    pdoc.render.configure(docformat="google", footer_text=f"mesoctl {version}", show_source=False)
    # The two excluded modules only import the generated ones, so their pages would be empty.
    pdoc.pdoc(
        "mesoctl", "!mesoctl.mesos", "!mesoctl.types", *TYPES, "mesoctl.generated.api", output_directory=Path(directory)
    )


if __name__ == "__main__":
    warnings.simplefilter("error", UserWarning)
    # pdoc has no source for the keys of a TypedDict in the functional syntax, which a key such as "not" needs.
    warnings.filterwarnings("ignore", r"Cannot determine where mesoctl\.generated\.")
    main(*sys.argv[1:])
