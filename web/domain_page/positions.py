"""Keep visible rows and cards from jumping while an open domain page receives updates.

The browser sends the IDs of the items on screen. They get current data but keep their positions.
"""

from collections.abc import Callable, Iterable, Sequence


def keep_positions[T](
    ranked: Sequence[T], ids_on_screen: Sequence[str], ids_of: Callable[[T], Iterable[str]]
) -> Sequence[T]:
    """Move each item that is on screen to its ID's index; the others fill the gaps by rank.

    For example, items ranked c, a, b come out as a, b, c if a, b are on screen.
    """
    if not ids_on_screen:
        return ranked
    index_by_id = {item_id: index for index, item_id in enumerate(ids_on_screen)}
    pinned: dict[int, T] = {}
    result = []
    for item in ranked:
        indexes = [index_by_id.pop(item_id) for item_id in ids_of(item) if item_id in index_by_id]
        if indexes:
            pinned[min(indexes)] = item
        else:
            result.append(item)
    for index in sorted(pinned):
        result.insert(index, pinned[index])
    return result
