"""The public Python names of a checkout, and the files that list the released ones."""

import ast
from pathlib import Path

from tests.support.source import ROOT

FOLDER = Path(__file__).parent
PACKAGES = ("ppcfetch", "web", "workers", "fixtures")


def offered(root=ROOT):
    """Return the functions, classes and constants of each module, without importing it."""
    found = {}
    for file in (file for name in PACKAGES for file in (root / name).rglob("*.py")):
        module = ".".join(file.relative_to(root).with_suffix("").parts).removesuffix(".__init__")
        if not module.endswith("__main__"):
            names = (name for node in ast.parse(file.read_text()).body for name in _defined(node))
            found[module] = {name for name in names if not name.startswith("_")}
    return found


def released(folder=FOLDER):
    found = {}
    for file in folder.glob("*.imports"):
        for module, *names in map(str.split, file.read_text().splitlines()):
            found.setdefault(module, set()).update(names)
    return found


def record(version, root=ROOT, folder=FOLDER):
    """Add the names that no release has listed yet to the file of this version."""
    known = released(folder)
    with (folder / f"{version}.imports").open("a") as file:
        for module, names in sorted(offered(root).items()):
            if (new := names - known.get(module, set())) or module not in known:
                print(module, *sorted(new), file=file)


def _defined(node):
    """Return the names that a statement offers. An import only does so as `import x as x`."""
    match node:
        case ast.FunctionDef(name=name) | ast.ClassDef(name=name):
            return [name]
        case ast.AnnAssign(target=ast.Name(id=name)):
            return [name]
        case ast.Assign(targets=[ast.Name(id="__all__")]):
            return ast.literal_eval(node.value)
        case ast.Assign(targets=targets):
            names = (part for target in targets for part in getattr(target, "elts", [target]))
            return [name.id for name in names if isinstance(name, ast.Name)]
        case ast.ImportFrom(names=names):
            return [one.name for one in names if one.asname == one.name]
    return []
