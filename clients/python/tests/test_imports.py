import ast
from graphlib import TopologicalSorter
from pathlib import Path

import mesoctl


def imported_files(path):
    """Yield the files of the package that a module imports, also for type checking or inside a function."""
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.ImportFrom) and node.level:
            source = path.parents[node.level - 1].joinpath(*(node.module or "").split("."))
            for alias in node.names:
                candidates = (source / f"{alias.name}.py", source / "__init__.py", source.with_suffix(".py"))
                yield next(file for file in candidates if file.exists())


def test_the_modules_import_each_other_without_a_cycle():
    graph = {path: set(imported_files(path)) for path in Path(mesoctl.__file__).parent.rglob("*.py")}
    assert any(graph.values())
    TopologicalSorter(graph).prepare()
