"""`quoll find --delete` beside the recipes that create their parent only once."""
import json
import subprocess
import sys

from kazoo.exceptions import NoNodeError

from harness import SERVER, Clients, check, equal, raises

NODE, QUOLL = sys.argv[2:4]


def used_recipes(zk, root):
    """By the name of its parent, a function that uses a recipe and leaves that parent childless."""
    lock = zk.Lock(root + "/lock")
    semaphore = zk.Semaphore(root + "/semaphore", max_leases=2)
    election = zk.Election(root + "/election")
    party = zk.Party(root + "/party", "member")
    queue = zk.Queue(root + "/queue")
    uses = {
        "lock": lambda: (lock.acquire(), lock.release()),
        "semaphore": lambda: (semaphore.acquire(), semaphore.release()),
        "election": lambda: election.run(lambda: None),
        "party": lambda: (party.join(), party.leave()),
        "queue": lambda: (queue.put(b"item"), queue.get()),
    }
    use_all(uses)
    return uses


def use_all(uses):
    for use in uses.values():
        use()


def prune(root, *options):
    find = ["find", root, "--older-than", "0", "--delete", "--yes", "--json", "--server", SERVER]
    ran = subprocess.run([NODE, QUOLL, *find, *options], capture_output=True, text=True)
    assert ran.returncode == 0, ran.stderr
    return json.loads(ran.stdout), ran.stderr


@check("find --delete keeps the parents of a Lock, Semaphore, Election, Party and Queue in use")
def keeps_used_parents(root):
    with Clients() as zk:
        uses = used_recipes(zk, root)
        kept = zk.get_children(root)
        zk.create(root + "/leaked")
        zk.delete(zk.create(root + "/leaked/holder"))
        marker = zk.create(root + "/marker")
        use_all(uses)
        result, _ = prune(root, "--unused-since", marker)
        use_all(uses)
        equal(sorted(zk.get_children(root)), sorted(kept + ["marker"]))
        equal((result["deleted"], result["inUse"]), (1, len(kept)))
        zk.delete(root, recursive=True)


@check("find --delete keeps parents without a marker, and creating a deleted one ends NoNode")
def warns_of_no_node(root):
    with Clients() as zk:
        uses = used_recipes(zk, root)
        result, warning = prune(root)
        assert "--unused-since" in warning, warning
        equal((result["deleted"], result["unchecked"]), (0, len(zk.get_children(root))))
        use_all(uses)
        _, warning = prune(root, "--unused-since", zk.create(root + "/marker"))
        assert "NoNode" in warning, warning
        for name, use in uses.items():
            raises(NoNodeError, use)
            zk.create(root + "/" + name)
            use()
        zk.delete(root, recursive=True)
