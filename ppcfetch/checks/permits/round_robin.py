"""Calculate how many permits background jobs use until one of them, the *target*, is done.

A permit allows one page. `rule` grants them in three nested round robins: among users, among each
user's requesters (such as their lists and their schedule), and among each requester's jobs. So the
count goes from the inside out. For a target with 3 pages left:

- The job ahead of it has 2 pages left, so their requester needs 5 permits.
- The user's other requester has 1 page left, so the user needs 6.
- Another user has 100 pages left and gets a permit before each of those 6, so the total is 12.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from math import ceil

from ppcfetch.checks.permits.queued_work import Work
from ppcfetch.checks.permits.rule import PermitTurns, Urgency


def count_background_permits(
    target: Work, all_work: Iterable[Work], turns: PermitTurns, round_pages: int
) -> int:
    """Count the permits until `target` is done. A job reads `round_pages` pages at a stretch."""
    user, requester = target.first_request.user, target.first_request.requester
    siblings = []  # The other jobs of the target's requester.
    pages_by_requester, pages_by_user = Counter[str](), Counter[str]()
    for work in all_work:
        if work is target or work.is_urgent:
            continue
        if work.first_request.requester == requester:
            siblings.append(work)
        elif work.first_request.user == user:
            pages_by_requester[work.first_request.requester] += work.pages_left
        else:
            pages_by_user[work.first_request.user] += work.pages_left

    def requester_served_at(name: str) -> float:
        return turns.served_at(Urgency.BACKGROUND, user, name)

    def user_served_at(name: str) -> float:
        return turns.served_at(Urgency.BACKGROUND, name)

    permits = target.pages_left + _count_sibling_pages(target, siblings, round_pages)
    permits += _count_other_pages(requester, permits, pages_by_requester, requester_served_at)
    permits += _count_other_pages(user, permits, pages_by_user, user_served_at)
    return permits


def _count_other_pages(
    member: str, own_pages: int, pages_by_other: Counter[str], served_at: Callable[[str], float]
) -> int:
    """Return the pages that the others in a round robin read while `member` reads `own_pages`."""
    total = 0
    for other, pages in pages_by_other.items():
        max_pages = own_pages
        if served_at(other) > served_at(member):  # `member` goes first, so `other` gets one less.
            max_pages -= 1
        total += min(pages, max_pages)
    return total


def _count_sibling_pages(target: Work, siblings: Sequence[Work], round_pages: int) -> int:
    """Return the pages that the target's siblings read before it is done.

    They go in queue order, with one exception. Most new domains have only one page, so a new
    domain's second page waits for the first pages of the next few. With new domains A, B and C of
    3, 1 and 1 pages, the order is A B C A A: both B and C *overtake* A.
    """
    passed_turns = [job.first_request.turn for job in siblings if _overtakes(target, job)]
    ends_while_overtaking = bool(passed_turns) and target.pages_left == 1  # It is like B or C.
    first_passed_turn = min(passed_turns, default=0)
    total = 0
    for sibling in siblings:
        pages = _pages_in_queue_order(target, sibling, round_pages)
        if ends_while_overtaking and sibling.first_request.turn >= first_passed_turn:
            # C waits only for the first pages of A and B, and only if they are still unread.
            is_unread_new_domain = sibling.first_request.first_check_pages == 0
            if not is_unread_new_domain:
                continue
            pages = min(pages, 1)
        elif _overtakes(sibling, target):
            pages = max(pages, 1)  # The target is like A, which waits for B's first page.
        total += min(pages, sibling.pages_left)
    return total


def _overtakes(job: Work, ahead: Work) -> bool:
    has_second_page = ahead.pages_read + ahead.pages_left > 1
    return has_second_page and job.first_request.may_pass(ahead.first_request)


def _pages_in_queue_order(target: Work, sibling: Work, round_pages: int) -> int:
    """Return the most pages that a sibling reads before the target is done, without overtaking.

    At 10 pages a round, a target of 25 pages takes 3 rounds. A sibling ahead of it reads 30 pages
    meanwhile, and one behind it 20.
    """
    rounds = ceil((target.pages_read % round_pages + target.pages_left) / round_pages)
    if (sibling.first_request.turn, sibling.first_request.job) > (
        target.first_request.turn,
        target.first_request.job,
    ):
        rounds -= 1
    read_in_current_round = sibling.pages_read % round_pages
    pages_per_round = round_pages * sibling.job_count  # One `Work` may stand for many jobs.
    return max(rounds * pages_per_round - read_in_current_round, 0)
