// The text of docs/reference/http-api.md that does not follow from the routes' schemas.

export const INTRODUCTION: readonly string[] = [
  "Routes are below `/api/v1`, and `/api/v1/openapi.json` describes them. Session ids and zxids are hex strings. The field `data` holds a znode's value in base64.",
  '**ACLs.** `perms` has letters from `cdrwa`. In a digest entry, give the user in `id`, and either `password` or `hash`. An `id` of the form `user:password` is hashed too, unless it looks like a hash, as a generated password can. If it looks like a hash of another algorithm than `digestAlg`, it gets a warning when the resulting ACL has a usable entry for that user, and is otherwise refused. Removals are exempt, as are ids already stored on the znode, in the changed subtree, or on the parent of a new znode if the caller has the admin permission there. An import only warns.',
  '**Recreated znodes** start at version 0 again. Pass the `czxid` or `parentCzxid` that you read to get status 409 (`conflict`) for such a znode. The comparison needs the read or admin permission. It follows a `sync`, but misses a replacement while the write is in flight. A PUT then reports that in `warnings`, but a DELETE can remove the new znode without a warning.',
  '**Paging.** Long lists are returned in pages. Pass the field `next` as the parameter `cursor` to the same server until it is null. A page may be empty. A znode that exists throughout the listing appears exactly once. After the server has restarted, or has [released the memory of a mass deletion](../internals/memory.md#memory-after-a-mass-deletion), a request with a cursor from before that event may get status 410 (`staleCursor`). In that case, start the listing again.',
  'The HTTP port has [limits](limits.md#http-port). A request that scans the tree pauses every millisecond, so that the server can answer its other clients. After a mass deletion, the server waits for such scans before it releases the memory of the deleted znodes. Once scans have delayed the release by two minutes in total, they fail with status 503 and the code `scanAborted`. Repeat the request after the release, which takes a few seconds.',
  '[HTTP](http.md#security) describes authentication. Parameters and fields are optional unless marked as required. Success has status 200, unless a route gives another.',
  '**Consistency.** Every GET that uses a session accepts the parameter `sync`. With `sync=true`, the read is [linearizable](../guarantees.md#linearizable-reads): it sees every write that any server has acknowledged. That is the default for `/node`, `/acl`, `/children`, `/search`, `/largest`, `/locks` and `/history`, and an export always works that way. `sync=false` saves a round trip to the leader, but the answer may lack recent writes, even your own. In read-only mode, the default is `false`, and `sync=true` fails.',
];

export const ERRORS: string =
  'Errors have the form `{"code": "badVersion", "error": "..."}`. A write that fails with `connectionLoss` may have been applied. An invalid request gets status 400 (`badRequest`), and a server that is not serving answers 503 (`notServing`). The errors of ZooKeeper operations have these statuses:';

export const SUBTREES: readonly string[] = [
  "```sh\ncurl --json '{\"to\":\"/staging\",\"dryRun\":true}' 'localhost:2180/api/v1/subtree/copy?path=/app'\ncurl -o app.json 'localhost:2180/api/v1/subtree/export?path=/app'\ncurl --json @app.json 'localhost:2180/api/v1/subtree/import?path=/restored'\n```",
  'The option `existing` says what happens if the destination already exists:',
  '- `refuse`, the default, fails the request.\n- `merge` adds the missing znodes, but fails if an existing one differs from its source.\n- `skip` adds the missing znodes, and leaves existing ones unchanged. A move does not accept `skip`, because it would delete znodes that it had not copied.\n- `overwrite` adds the missing znodes, and replaces those that differ.',
  'A copy, move, import or ACL change reports in `madePublic` the znodes that become readable by everyone, and were not before. The first three also report in `expiring` the containers and TTL znodes, and in `warnings` [what they cannot keep](subtrees.md#what-a-copy-cannot-keep). To hold it to a dry run, pass the `plan` that the dry run returned. The request then fails with status 409 (`conflict`) and changes nothing if it would create, overwrite, delete or make public other znodes, give a missing ancestor another ACL, lose other counters or TTLs, or overwrite a znode that has been changed since. Newer data in the source is copied. An ACL change fails only if it would make other znodes public.',
  'With `Accept: application/x-ndjson`, the server streams one JSON object per line. Lines of the form `{"progress": ...}` come first, and the last line has the field `result` or `failure`. If the caller disconnects, the operation stops, and its changes so far remain.',
];

export const ROUTE_NOTES: Readonly<Record<string, string>> = {
  'POST /node':
    'Without `acl`, everyone has all permissions. The modes with a TTL need `ttlMs`. Ephemeral znodes cannot be created over HTTP; use a ZooKeeper client.',
  'PUT /node': 'Either `data` or `text` is required.',
  'DELETE /node': 'A `version` of -1 matches any version.',
  'GET /children':
    'Names are unsorted by default. With `order=name`, `/children` sorts them by their first 2,048 bytes, and orders numbers within names by value. Sorted pages also have the fields `previous` (the cursor of the preceding page), `offset` (the number of names on all preceding pages) and `matches` (the number of names on all pages). The parameter `around=NAME` returns the sorted page that contains `NAME`. The server scans all children for each sorted page, so leave out `order` when you list all children of a large parent.',
  'POST /subtree/delete':
    'Pass the `plan` that a dry run returned. The request then fails with status 409 (`conflict`) if a znode in the subtree was created or written after that dry run. The transaction itself compares the znodes if they fit into one request, which by default holds a few thousand. Otherwise, and with `quoll.keeperExtensions=false`, a change that coincides with the deletion can go unnoticed. To delete a subtree whatever has been written to it, pass `znodes` instead, which only limits its size. The deletion is [atomic](../client/client.md#server-extensions) for up to 50,000 znodes. A larger subtree is deleted in parts, so a write during the deletion can stop it halfway.',
  'POST /subtree/copy':
    '`to` is the destination path. `acl: false` leaves the ACLs out. `plain`, `exact` and `force` work like the [options of `quoll cp`](subtrees.md#what-a-copy-keeps).',
  'POST /subtree/move': 'The fields have the same meaning as in a copy.',
  'GET /subtree/export':
    'It returns a [dump](../internals/dump-format.md). `plain=true` leaves out counters, versions, times and kinds. The header `Quoll-Warning` reports a source that is guarded or has changed during the read, as `warnings` does for a copy.',
  'POST /subtree/import':
    'The body is a dump. The parameters have the same meaning as the fields of a copy.',
  'GET /watch':
    '`/watch` sends a `ready` event once the watch is set. Wait for that event before you read the watched znodes, so that you miss no change. Missed events are not replayed, so read the state again after each reconnection. With the parameter `data`, `scope` or `from`, or the header `Last-Event-ID`, the route instead serves a [change stream](../client/changes.md#http), which includes the new values and resumes without a gap.',
  'GET /history':
    '`/history` also works for a deleted znode. Unless the port listens on loopback alone, it [needs the super user](http.md#security), and answers other callers with 403 `noAuth`. It lists only the changes that the [ACLs allow](../client/changes.md#acls). A deletion has the last `acl` of the znode, unless that ACL let everyone read, which `isPublic` says. The values of the changes total at most 4 MiB, or `jute.maxbuffer` if that is larger. `truncated` is true if that size or `limit` left out older changes. With `quoll.historyBytes=0`, the server keeps no recent changes, and the route answers 501 `noHistory`.',
  'GET /sessions':
    "Watches are shown only for connections to this server. `locate=true` adds each client's address and server, even if that is another one. Only the super user, and clients that the [tenant policy](tenant-policy.md#tenants) assigns to a tenant other than `default`, can see or filter by the identities of other clients. A tenant sees its sessions on all servers, but only while they are connected.",
  'GET /session': 'Watches, `locate` and `identify` work as in `GET /sessions`.',
  'DELETE /session':
    'The route works like `quoll sessions end`. It needs the super user, and is audited.',
  'GET /locks':
    'The holders and waiters are inferred from ephemeral sequential znodes. The route returns the 200 locks with the most waiters, and leaves out a lock with more than 5,000 children. `truncated` is true if such a limit was reached.',
  'GET /busiest': 'Returns the 20 paths with the most requests in the sample.',
  'GET /largest':
    'Returns the 20 paths with the most data, and the 20 with the most children. `byMemory` and `bySession` count every znode of a tree of up to 20,000 znodes, and are estimated from a random sample of a larger one.',
  'GET /top': 'See [Find the load](status.md#find-the-load).',
  'GET /tenants': 'See [Share an ensemble](../operating/tenants.md).',
  'GET /restrictions': 'See [Refusals and delays](tenant-policy.md#refusals-and-delays).',
};
