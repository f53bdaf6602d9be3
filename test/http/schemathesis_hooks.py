"""The differences between the server and its OpenAPI document that are intended."""

import json
import re

import schemathesis
from schemathesis.openapi.checks import RejectedPositiveData

# Refusals, as "code: error", by rules that no schema can state.
BEYOND_SCHEMAS = [
    # They relate a query parameter to another one, or to the body.
    r"badRequest: around: requires order=name",
    r"badRequest: pass either cursor or around",
    r"badArguments: the source and the destination overlap",
    # A cursor or position is valid only if this server has issued it.
    r"(staleCursor|foreignPosition|positionTooOld): ",
    # The valid schemes and ids depend on the configuration, the caller and the stored ACL.
    r"invalidACL: (?!a password or hash needs|a digest id has no|the hash of .* is hidden)",
    # The znodes of a dump must form a tree.
    r"badFile: .* (is outside the root|is listed twice|is not listed|is ephemeral)",
]


def names_reserved_znode(case):
    """The root and the servers' own znodes have valid paths, but refuse some operations."""
    body = case.body if isinstance(case.body, dict) else {}
    paths = [case.query.get("path", body.get("root", "")), body.get("to", "")]
    return any(re.match(r"/($|zookeeper(/|$))", path) for path in paths)


def is_beyond_schemas(case, response):
    refusal = "{code}: {error}".format(**response.json())
    if refusal.startswith("badRequest: path: ") and case.operation.label == "POST /node":
        return "Sequential" not in case.body.get("mode", "")
    if refusal.startswith("badRequest: cursor: ") and case.operation.label == "GET /children":
        return (case.query.get("order") == "name") != ("." in case.query["cursor"])
    if refusal.startswith("badRequest: from "):
        return case.query["from"].strip().isdigit() and int(case.query["from"]) >= 2**53
    if refusal.startswith("badArguments: ") and names_reserved_znode(case):
        return True
    return any(re.match(pattern, refusal) for pattern in BEYOND_SCHEMAS)


@schemathesis.hook
def before_load_schema(context, raw_schema):
    # Hypothesis takes minutes to expand the wide ranges in the pattern of a path, so it gets their
    # ends. openapi.test.ts compares that pattern with the server for every character.
    wide, ends = r"\\xa0-\\ud7ff\\uf900-\\uffef", r"\\xa0-\\xff\\ud7ff\\uf900\\uffef"
    raw_schema.update(json.loads(json.dumps(raw_schema).replace(wide, ends)))


@schemathesis.hook
def filter_failure(context, failure, case, response):
    # The schema of /watch describes the data of an unnamed event, and not the event's own fields.
    if failure.title == "SSE event violates schema":
        return not response.text.startswith("event: ready\n")
    return not (isinstance(failure, RejectedPositiveData) and is_beyond_schemas(case, response))
