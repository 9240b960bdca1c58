openapi: 3.1.0
info:
  title: Redoubt control plane
  version: "1"
  description: |
    The control plane (`redoubt control`) manages clusters, users, ACLs, parameter groups and snapshots through this
    HTTP API. Field names and semantics follow Amazon MemoryDB where it has an equivalent.

    ## Authentication

    Every path except `/healthz`, `/writable/{name}` and the static files of the console (`/console/`) requires
    `Authorization: Bearer rdt_<id>_<secret>` or an OpenID Connect ID token. This includes paths that do not exist.

    | role | permissions |
    |---|---|
    | `read` | Read everything except tokens, etcd clusters and the data in clusters |
    | `read-data` | Also read keys, values, their history and the change stream. Each such request is audited |
    | `operate` | Read and change everything except tokens and etcd clusters. It can only read issuers |
    | `admin` | Everything |

    - etcd stores only the SHA-256 hash of a token's secret. Every control plane rejects a token as soon as it is revoked or expires.
    - A new token expires after 90 days without use, unless you set `expires` (`--expires-in`) or `never_expires` (`--expires-in 0`).
      A stored token without an expiry time stays valid. An admin can create tokens that outlive its own.
    - `redoubt token create --bootstrap` writes a token directly to etcd, with the same default expiry. Write access to etcd already grants full control.
    - Each client address may fail to authenticate 20 times, plus once per second. Beyond that, requests without a valid
      token get 429 instead of 401. Valid tokens from that address still work, because NAT and load balancers share addresses.
    - Changes, denied requests and failed logins are written to the audit log.

    ### Token scope

    A token created with `clusters` (`--clusters 'shop,shop-*'`) is limited to the matching clusters. Lists omit
    everything outside its scope, and other requests outside it get 403.

    | resource | what a scoped token can access |
    |---|---|
    | Clusters | Those with a matching name, also as the source of a restore or a change stream. It cannot use `snapshot_uris` or start an import, because these can name any file or server |
    | Snapshots | Those of matching clusters, whatever the snapshot's name, also as the source of a restore |
    | Users, ACLs, parameter groups | It can read and reference those with a matching name, those that its clusters and ACLs use, and the built-in ones. It can change only those with a matching name, and only while nothing outside the scope uses them |
    | Issuers | It can read and reference all of them, and change none |
    | Operations, events | Those of resources that it can read, and its own operations |
    | Hosts, etcd clusters, tokens | None. An `admin` token cannot have a scope |

    A scope is not a quota and does not restrict `kms_key_arn`. It matches by name, so a new cluster that reuses a deleted
    cluster's name brings that cluster's snapshots into scope. A control plane that predates scopes rejects scoped tokens.

    ### OpenID Connect

    A CI job or a pod can present its ID token instead of a stored secret. `redoubt control --oidc-file` names a file,
    read at startup, that lists the accepted identities. The first match applies.

    ```yaml
    identities:
      - name: shop-deploy
        issuer: https://token.actions.githubusercontent.com
        audience: redoubt-prod
        subject: repo:acme/shop:environment:*     # * matches any text
        claims: {repository_owner_id: "4711"}     # optional; if the claim is a list, one element must match
        role: operate
        clusters: [shop, shop-*]                  # optional scope
        # ca_file: issuer-ca.pem                  # default: the system's root CAs
      - name: cart-deploy                         # repositories created since July 2026 have IDs in the subject
        issuer: https://token.actions.githubusercontent.com
        audience: redoubt-prod
        subject: repo:acme@4711/cart@815:environment:*
        role: operate
    ```

    The issuer must serve its discovery document and keys over HTTPS without authentication. Keys are cached for
    10 minutes. While they cannot be fetched, ID tokens get 503 and stored tokens keep working.

    | source of the token | environment variable | CLI flag | Terraform provider argument |
    |---|---|---|---|
    | The token itself | `REDOUBT_TOKEN` | `--token` | `token` |
    | A file that another process refreshes | `REDOUBT_TOKEN_FILE` | `--token-file` | `token_file` |
    | GitHub Actions, on demand (`permissions: id-token: write`) | `REDOUBT_GITHUB_OIDC_AUDIENCE` | `--github-oidc-audience` | `github_oidc_audience` |

    ## TLS

    The API is served only over TLS 1.2 or later. `--tls-cert-file` and `--tls-key-file` are reloaded when they change.
    Without them, the control plane creates a self-signed certificate in `--dir`, valid for 10 years; clients use that
    file as their CA. It replaces the certificate, and logs a warning, if `--listen` or `--tls-names` has a name that
    the certificate does not cover.

    ## Requests

    - **Strict parsing.** Unknown and duplicate fields in a body are rejected. So is any query parameter of a POST, PUT, PATCH or DELETE.
    - **Optimistic locking.** A resource's `version` counts the changes to its `spec`. PUT and PATCH must send the version that
      they are based on, as the `version` field or as `If-Match: "3"`. They get 409 with the current version if it is stale,
      and 428 if it is missing. For DELETE the version is optional.
    - **PUT and PATCH.** PUT replaces the whole `spec` and resets omitted fields to their defaults, except the engine version,
      a cluster's `num_shards`, `cluster_mode`, `parameters`, `upgrade_policy`, key and `restore_` fields, and a user's passwords.
      PATCH is a JSON merge patch (RFC 7396). A request that
      changes nothing does not create a version. If a cluster has not reached its `spec` and no earlier operation is still
      applying it, such a request starts a new operation, which finishes when the cluster has, or fails with the reason.
    - **Dry runs.** A resource's `plan-update` and `plan-delete` routes take the body of its PATCH or DELETE, in which the version is optional.
      They return the same refusal, or else what restarts, closes or is lost. They change nothing, and are audited only if denied.
    - **Idempotency.** A POST that creates a resource accepts an `Idempotency-Key` header. The CLI and the Terraform provider send one.
    - **Durability.** With `redoubt control --backup-state`, the response to a change waits up to 5 seconds for the copy in the bucket.
      If that fails, the change still applies, and the response has a `Redoubt-Warning` header.
    - A standby answers 409 to a change of its users or parameters that has not arrived from the primary region. A client that
      makes each change in both regions can send `Redoubt-Both-Regions: true`, and then change them in any order.
    - **Inherited settings.** After a change of roles, a PATCH that names a parameter drops its inherited value. An ACL's status then has `effective_users`,
      the users of each cluster that differs from `user_names`. Its PATCH accepts `drop_inherited`, a list of users: each is revoked, or restored if
      `user_names` has it. Both create a version. A PUT keeps the inherited settings that it does not change.
    - **References.** Deleting a resource that others reference fails with 409, which names them. The user `default`, the ACL
      `open-access` and the parameter group `default` are built in and always exist.

    ## Asynchronous operations

    Every change creates an operation, whose ID is in the response.

    - Operations on users, ACLs and parameter groups complete immediately. The resource's status is `modifying` until the
      change has been published to every affected cluster, and then `active`; it is never `deleting`. Nodes apply it within a second.
    - The control plane leader runs operations on clusters and snapshots in the background. Poll the operation until its state
      is `done` or `failed`; the CLI's `--wait` does this.
    - Concurrent changes to one cluster are merged and the newest wins. A change is not rejected because another is in
      progress, unless the cluster is being deleted.
    - A cluster that the registered hosts could never fit is rejected with 422 on `node_memory`, `num_shards`, `num_replicas_per_shard` or
      `availability_zones`. Terraform retries for up to five minutes while there is no host, or while there are too few
      and one has registered within the last minute.
    - An operation that waits for capacity, or for a node that cannot start, fails after ten minutes and gives the reason.
      The desired state is kept and is applied as soon as that becomes possible.
security:
  - token: []
paths:
  /healthz:
    get:
      summary: Check the health of the control plane
      security: []
      responses:
        "200": {description: The control plane can serve requests, content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
        "503": {$ref: "#/components/responses/Problem"}
  /writable/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Check whether a cluster accepts writes in this region
      security: []
      responses:
        "200": {description: "Every shard has a primary that may write, and no export has switched to another server", content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
        "503": {$ref: "#/components/responses/Problem"}
  /v1/openapi.json:
    get:
      summary: Get the OpenAPI document
      responses:
        "200": {description: OpenAPI 3.1 in JSON, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters:
    get:
      summary: List clusters, sorted by name
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/ClusterResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a cluster
      description: |
        At least one host must be registered (`redoubt agent`). A cluster starts empty, from a snapshot (`snapshot_name`), from
        RDB files (`snapshot_uris`), or from another cluster's data at a point in time (`restore_from`).

        Point-in-time recovery does not affect the source cluster:

        - A time outside the restorable range is rejected with 422, which gives the range.
        - Keys that have expired by the time of the restore are omitted.
        - Log cleanup and deletion of the source's data wait until the data has been copied. Once a cluster is deleted its log
          is gone, and only its snapshots can be restored.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
      responses:
        "201": {description: Accepted; the operation completes when the resource is available, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get a cluster
      responses:
        "200": {description: The cluster, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace the spec of a cluster
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
      responses:
        "200": {description: "Updated; `operation` is absent if nothing changed, unless the request repeats a failed or blocked update", content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Update fields of a cluster
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
      responses:
        "200": {description: "Updated; `operation` is absent if nothing changed, unless the request repeats a failed or blocked update", content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete a cluster
      description: |
        A cluster with `deletion_protection` is not deleted: the request gets 409.
        By default, a `temporary` final snapshot keeps the data for 7 days, and `deleting.final_snapshot_name` in the response names it.
        Standbys, drills and clusters that never became available get none.
        No data is deleted until the final snapshot exists. If the operation fails, fix the cause and send DELETE again,
        or send it with `skip_final_snapshot`. Deleting a cluster also ends its import.
        A mirror first gets the last writes and the final snapshot, and stays. Deleting a standby keeps the mirror in its own bucket too.
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/DeleteCluster"}}}
      responses:
        "202": {description: Deletion has started and ends with the operation, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users:
    get:
      summary: List users, sorted by name
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/UserResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a user
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UserInput"}}}}
      responses:
        "201": {description: Created, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get a user
      responses:
        "200": {description: The user, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace the spec of a user
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UserInput"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Update fields of a user
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UserInput"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/UserInput"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete a user
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "200": {description: Deleted; the body is the resource's last state, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/issuers:
    get:
      summary: List issuers, sorted by name
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/IssuerResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Register an issuer. Its keys are fetched first, unless they are given
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Issuer"}}}}
      responses:
        "201": {description: Created, content: {application/json: {schema: {$ref: "#/components/schemas/IssuerResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/issuers/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get an issuer
      responses:
        "200": {description: The issuer, content: {application/json: {schema: {$ref: "#/components/schemas/IssuerResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace the spec of an issuer
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Issuer"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/IssuerResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Update fields of an issuer
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Issuer"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/Issuer"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/IssuerResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete an issuer
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "200": {description: Deleted; the body is the resource's last state, content: {application/json: {schema: {$ref: "#/components/schemas/IssuerResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/acls:
    get:
      summary: List ACLs, sorted by name
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/ACLResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create an ACL
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ACL"}}}}
      responses:
        "201": {description: Created, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/acls/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get an ACL
      responses:
        "200": {description: The ACL, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace the spec of an ACL
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ACL"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Update fields of an ACL
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ACL"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/ACL"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete an ACL
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "200": {description: Deleted; the body is the resource's last state, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/parameter-groups:
    get:
      summary: List parameter groups, sorted by name
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/ParameterGroupResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a parameter group
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}}}
      responses:
        "201": {description: Created, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/parameter-groups/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get a parameter group
      responses:
        "200": {description: The parameter group, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace the spec of a parameter group
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Update fields of a parameter group
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete a parameter group
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "200": {description: Deleted; the body is the resource's last state, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/snapshots:
    get:
      summary: List snapshots, sorted by name
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/SnapshotResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a snapshot
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}
      responses:
        "201": {description: Accepted; the operation completes when the resource is available, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/snapshots/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get a snapshot
      responses:
        "200": {description: The snapshot, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace a snapshot's tags, the only field that can change
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Update a snapshot's tags, the only field that can change
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}
      responses:
        "200": {description: Updated; `operation` is absent if nothing changed, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete a snapshot
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "202": {description: Deletion has started and ends with the operation, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/plan-update:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of PATCH on a cluster
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/plan-delete:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of DELETE on a cluster
      requestBody: {required: false, content: {application/json: {schema: {$ref: "#/components/schemas/DeleteCluster"}}}}
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}/plan-update:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of PATCH on a user
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UserInput"}}}}
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}/plan-delete:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of DELETE on a user
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/issuers/{name}/plan-update:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of PATCH on an issuer
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Issuer"}}}}
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/issuers/{name}/plan-delete:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of DELETE on an issuer
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/acls/{name}/plan-update:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of PATCH on an ACL
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ACL"}}}}
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/acls/{name}/plan-delete:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of DELETE on an ACL
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/parameter-groups/{name}/plan-update:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of PATCH on a parameter group
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}}}
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/parameter-groups/{name}/plan-delete:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of DELETE on a parameter group
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/snapshots/{name}/plan-update:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of PATCH on a snapshot
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/snapshots/{name}/plan-delete:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Dry run of DELETE on a snapshot
      responses:
        "200": {description: Nothing was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/settings:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: List a cluster's effective settings and their sources
      responses:
        "200": {description: The settings, content: {application/json: {schema: {$ref: "#/components/schemas/Settings"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/failover:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Start a planned failover of a shard to a replica
      requestBody: {required: false, content: {application/json: {schema: {$ref: "#/components/schemas/Failover"}}}}
      responses:
        "202": {description: Accepted, content: {application/json: {schema: {$ref: "#/components/schemas/Operation"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/finalize-upgrade:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Finalize a cluster's upgrade
      description: Lets the cluster write the format level that all its nodes read. Versions that cannot read it are refused from then on. The answer is 422 while the nodes differ.
      requestBody: {required: false, content: {application/json: {schema: {$ref: "#/components/schemas/FinalizeUpgrade"}}}}
      responses:
        "200": {description: The result, content: {application/json: {schema: {$ref: "#/components/schemas/Finalization"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/import:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get the progress of a cluster's import
      description: |
        | `phase` | meaning |
        |---|---|
        | `connecting`, `copying` | Once the sources have responded, the cluster rejects writes with `-IMPORTING` |
        | `following` | The initial copy is complete and the cluster replicates from the sources. You can switch over |
        | `copied` | The copy is complete, but the sources block PSYNC, so their writes are not replicated. Stop the writers, then switch with `writers_stopped`, which reads all keys again |
        | `switching`, `opening`, `canceling` | A request is in progress. A switch that fails, or cannot start within a minute, is abandoned: `switch_error` gives the reason and the import continues |
        | `switched` | The cluster is live; start and cancel now get 409. The sources accept no writes; `notes` says how to release them |
        | `canceled` | A new import can be started |
        | `failed` | `problem` gives the reason, such as a wrong password, a cluster that is not empty, or a source that never responded. If copying had started, the cluster rejects writes until you restart, cancel or force the import |

        If `direct_import` is set, the cluster rejects writes for a later import that `redoubt import` runs by itself. A switch then
        gets 409, and so does a cancellation unless the phase is `failed`.
      responses:
        "200": {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/start-import:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Start or resume an import from running Redis or Valkey servers
      description: |
        Copies the sources into an empty cluster and then replicates their writes, like ElastiCache's StartMigration. Send it
        again with the same sources to change the credentials or to resume after a failure.

        - It requires a token without a scope, because the control plane connects to addresses that the caller chooses. Link-local
          and cloud metadata addresses are rejected, also behind a DNS name.
        - The control plane leader runs the import, and a new leader resumes from the position in the cluster's log. It needs no
          user in the cluster. It must be able to reach the sources, and may buffer their data in `--temp-dir`.
        - All sources share one set of credentials. `password` and `client_key` never appear in responses, events or logs. They are
          stored in etcd until the import ends, encrypted with the control plane's `--encryption-key` if it has one.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewImport"}}}}
      responses:
        "202": {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/switch-import:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Switch over to the cluster, completing the import
      description: |
        Pauses writes on the sources, compares the data, and opens the cluster for writes, like ElastiCache's CompleteMigration.
      requestBody: {required: false, content: {application/json: {schema: {$ref: "#/components/schemas/SwitchImport"}}}}
      responses:
        "202": {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/cancel-import:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Cancel the import
      description: |
        Deletes the copied data and opens the cluster for writes. Rejected after the switch.
      responses:
        "202": {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/region:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get a mirrored cluster's role and lag
      responses:
        "200": {description: The pair, content: {application/json: {schema: {$ref: "#/components/schemas/RegionPair"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/switchover:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Exchange the roles of the two regions
      description: |
        Either region accepts it, and no write is lost. Poll `region` until it is `settled`: the switchover has succeeded if
        `generation` has grown. It is cancelled unless it is decided within `timeout`.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ChangeRegion"}}}}
      responses:
        "202": {description: The pair, content: {application/json: {schema: {$ref: "#/components/schemas/RegionPair"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/cancel-switchover:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Cancel a switchover that is not decided yet
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ChangeRegion"}}}}
      responses:
        "202": {description: The pair, content: {application/json: {schema: {$ref: "#/components/schemas/RegionPair"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/promotion-preview:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get how far a standby's data reaches
      responses:
        "200": {description: The preview, content: {application/json: {schema: {$ref: "#/components/schemas/PromotionPreview"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/promote:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Promote a standby without the other region
      description: |
        Writes that were not mirrored are lost. Poll `region` until `role` is `primary`.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Promote"}}}}
      responses:
        "202": {description: The pair, content: {application/json: {schema: {$ref: "#/components/schemas/RegionPair"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/detach:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: End the pair of two regions
      description: |
        The primary continues alone, and the standby stays read-only.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ChangeRegion"}}}}
      responses:
        "202": {description: The pair, content: {application/json: {schema: {$ref: "#/components/schemas/RegionPair"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/check-source:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Check the data source of a new cluster without creating it
      description: |
        Validates `snapshot_uris` or the `restore_` fields for a cluster of this name; 422 gives the reason. `terraform plan` uses it.
      requestBody: {required: false, content: {application/json: {schema: {$ref: "#/components/schemas/Source"}}}}
      responses:
        "200": {description: The source is acceptable, content: {application/json: {schema: {$ref: "#/components/schemas/SourceCheck"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/changes:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Stream a cluster's committed changes (change data capture)
      description: |
        The response has the lines of `redoubt changes --json`, and the parameters correspond to its flags. Two other kinds of line appear:

        | line | when |
        |---|---|
        | `{"resume":"POSITION"}` | First, and every 10 seconds. Everything up to this position has been sent |
        | `{"resume":"POSITION","end":true,"error":{...}}` | Last. `error` is absent if `once` reached the end of the log. If this line is missing, the stream was cut off |

        To resume, on any control plane, pass the `position` or `resume` of the last complete line as `from`. A position that is
        no longer in the log gets 410.

        The stream shows all data, decrypted, regardless of the cluster's ACL. It therefore requires the `read-data` role,
        and the cluster must be in the token's scope. Its start and end are written to the audit log.

        | limit | behaviour |
        |---|---|
        | Token | Checked every second. The stream ends if the token expires, is revoked, or cannot be checked within 15 seconds |
        | Cluster | The stream ends if the cluster is deleted, or its encryption key changes |
        | Streams | 16 per control plane and 4 per token; further requests get 503 |
        | Memory | `values` and `deltas` hold the selected keys in the control plane, and `snapshot` takes a fixed amount. These count against `redoubt control --changes-memory` (default 1GiB): 413 if the stream exceeds it alone, 503 while other streams use the memory. A stream that outgrows it ends with the same problem and a position to resume from |
        | Slow clients | Nothing is buffered. A client that reads less than 128 KiB in 30 seconds is disconnected |
      parameters:
        - {name: from, in: query, description: "Where to start: `now`, `oldest`, a position to resume from, a log sequence number, or a time", schema: {type: string, default: now}}
        - {name: match, in: query, description: Only keys that match one of these patterns, schema: {type: array, maxItems: 32, items: {type: string}}}
        - {name: db, in: query, description: Only these databases, schema: {type: array, maxItems: 32, items: {type: integer, minimum: 0}}}
        - {name: values, in: query, description: Include each key's value after the change, schema: {type: boolean}}
        - {name: max_value, in: query, description: Omit values that use more bytes of memory than this, schema: {type: integer, minimum: 1, default: 1048576}}
        - {name: deltas, in: query, description: Include the parts of each key that changed, schema: {type: boolean}}
        - {name: snapshot, in: query, description: Start with all existing data, schema: {type: boolean}}
        - {name: once, in: query, description: Stop at the end of the log, schema: {type: boolean}}
      responses:
        "200":
          description: One JSON object per line
          content:
            application/x-ndjson:
              schema:
                anyOf:
                  - {type: object, required: [position], description: "A change, as `redoubt changes --json` prints it"}
                  - {$ref: "#/components/schemas/StreamNote"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/plan-restore:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Plan a restore of keys into the running cluster
      description: |
        Works as `redoubt restore --dry-run` does, and changes nothing. The response has lines with `progress`, and a last line
        with `end` and either `plan` or `error`. It counts as a stream against the limits of the change stream.

        The control plane sorts the selected keys in temporary files. If its disk has no room for them, the request fails with 413.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/RestoreRequest"}}}}
      responses:
        "200": {description: One JSON object per line, content: {application/x-ndjson: {schema: {$ref: "#/components/schemas/StreamNote"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/start-restore:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Apply the plan of a restore, or resume it
      description: |
        The control plane leader writes the keys, regardless of the cluster's ACL, and skips those that were written after the plan
        was made. It continues through failovers, and a new leader resumes it. The log records the caller's token as the user.

        Sending the same `basis` again resumes a stopped restore, and otherwise changes nothing.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/StartRestore"}}}}
      responses:
        "202": {description: The restore, content: {application/json: {schema: {$ref: "#/components/schemas/Restore"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/cancel-restore:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Cancel the unfinished restore
      description: |
        The keys that it has written stay.
      responses:
        "202": {description: The restore, content: {application/json: {schema: {$ref: "#/components/schemas/Restore"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/restore:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get the progress of a cluster's latest restore
      description: |
        | `state` | meaning |
        |---|---|
        | `running`, `canceling` | The control plane is working on it. `problem` says why the last attempt failed, if one did |
        | `stopped` | It is unfinished, and no control plane is working on it: it reached `maxmemory`, failed five times without progress, or was started without the API. Start it again or cancel it |
        | `finished`, `canceled` | It is over |
      responses:
        "200": {description: The restore, content: {application/json: {schema: {$ref: "#/components/schemas/Restore"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/history:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get the changes to a key that are still in the log
      description: |
        The response has the lines of `redoubt history --json`, oldest first, and notes as in the change stream: some with
        `search`, and a last one with `end`. The limits and auditing of the change stream apply.
      parameters:
        - {$ref: "#/components/parameters/key"}
        - {name: db, in: query, description: Only these databases, schema: {type: array, maxItems: 32, items: {type: integer, minimum: 0}}}
        - {name: since, in: query, description: "Only changes since this time, absolute (UTC if it has no zone) or relative (`-10m`)", schema: {type: string}}
        - {name: last, in: query, description: "Only the newest changes, each shortened to 10 commands of 16 arguments of 256 bytes", schema: {type: integer, minimum: 1, maximum: 200}}
        - {name: before, in: query, description: "Only changes before the one with this `position`", schema: {type: string}}
      responses:
        "200":
          description: One JSON object per line
          content:
            application/x-ndjson:
              schema:
                anyOf:
                  - {type: object, required: [position], description: "A change, as `redoubt history --json` prints it"}
                  - {$ref: "#/components/schemas/StreamNote"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/lost-writes:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: List the writes that the other region's promotion has lost
      description: |
        Returns 404 until this region has rejoined. The last line has `lost`. The limits and auditing of the change stream apply.
      parameters:
        - {name: promotion, in: query, description: The promotion's number; 0 is the latest, schema: {type: integer, minimum: 0, default: 0}}
        - {name: match, in: query, description: Only keys that match one of these patterns, schema: {type: array, maxItems: 32, items: {type: string}}}
        - {name: db, in: query, description: Only these databases, schema: {type: array, maxItems: 32, items: {type: integer, minimum: 0}}}
      responses:
        "200":
          description: One JSON object per line
          content:
            application/x-ndjson:
              schema:
                anyOf:
                  - {type: object, required: [position], description: "A change, as `redoubt changes --json` prints it"}
                  - {$ref: "#/components/schemas/StreamNote"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/keys:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Search a cluster's keys
      description: |
        Runs `SCAN` on the primary of each shard in turn, regardless of the cluster's ACL, and is written to the audit log. A request examines at most about
        200,000 keys, so a page may be empty although `next` is set. After a failover or a move of slots, the cursor gets 410.
      parameters:
        - {$ref: "#/components/parameters/db"}
        - {name: match, in: query, description: "A glob-style pattern, as in `SCAN`", schema: {type: string, default: "*"}}
        - {name: type, in: query, description: Only keys of this type, schema: {type: string, enum: [string, list, set, zset, hash, stream, ReJSON-RL]}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200": {description: One page, content: {application/json: {schema: {$ref: "#/components/schemas/KeyPage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/value:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get a page of a key's value
      description: |
        Reads from the primary, regardless of the cluster's ACL, and is written to the audit log. A page has 16 KiB of a string, or
        about 100 elements, each cut to 4 KiB. Reading does not affect eviction.
      parameters: [{$ref: "#/components/parameters/key"}, {$ref: "#/components/parameters/db"}, {$ref: "#/components/parameters/cursor"}]
      responses:
        "200": {description: "One page; `type` is `none` if the key does not exist", content: {application/json: {schema: {$ref: "#/components/schemas/ValuePage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts:
    get:
      summary: List the hosts whose agents are registered
      responses:
        "200": {description: All hosts, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/Host"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts/{name}:
    parameters: [{$ref: "#/components/parameters/host"}]
    get:
      summary: Get a host
      responses:
        "200": {description: The host, content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts/{name}/drain:
    parameters: [{$ref: "#/components/parameters/host"}]
    post:
      summary: Drain a host, moving all its nodes to other hosts
      responses:
        "200": {description: Accepted, content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts/{name}/undrain:
    parameters: [{$ref: "#/components/parameters/host"}]
    post:
      summary: Stop draining a host
      responses:
        "200": {description: The host accepts nodes again, content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/etcd-clusters:
    get:
      summary: List the etcd clusters with their health and shards
      responses:
        "200": {description: "All etcd clusters, `main` first", content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/EtcdCluster"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/etcd-clusters/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get an etcd cluster
      responses:
        "200": {description: The etcd cluster, content: {application/json: {schema: {$ref: "#/components/schemas/EtcdCluster"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Register an etcd cluster, or change its endpoints
      description: |
        It must be running, and accept the certificates that are used for the main etcd. An etcd that is registered under another name gets 409.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/RegisterEtcd"}}}}
      responses:
        "200": {description: Updated, content: {application/json: {schema: {$ref: "#/components/schemas/EtcdCluster"}}}}
        "201": {description: Registered, content: {application/json: {schema: {$ref: "#/components/schemas/EtcdCluster"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Unregister an etcd cluster that has no shards
      responses:
        "204": {description: Removed}
        default: {$ref: "#/components/responses/Problem"}
  /v1/etcd-clusters/{name}/drain:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Drain an etcd cluster, replacing its shards with new ones elsewhere
      responses:
        "200": {description: Accepted, content: {application/json: {schema: {$ref: "#/components/schemas/EtcdCluster"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/etcd-clusters/{name}/undrain:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Stop draining an etcd cluster
      responses:
        "200": {description: It accepts new shards again, content: {application/json: {schema: {$ref: "#/components/schemas/EtcdCluster"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/health:
    get:
      summary: Get the health conditions of the machines and clusters
      description: A token that is limited to some clusters sees only their conditions.
      responses:
        "200": {description: "The last check, at most 30 seconds old", content: {application/json: {schema: {$ref: "#/components/schemas/HealthReport"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live:
    get:
      summary: List clusters with their current shards and nodes, from etcd alone
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {type: array, items: {$ref: "#/components/schemas/LiveCluster"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get the metrics of a cluster's nodes for the last 15 minutes
      parameters: [{name: since, in: query, description: Only samples after this time (Unix milliseconds), schema: {type: integer}}]
      responses:
        "200": {description: The cluster, content: {application/json: {schema: {$ref: "#/components/schemas/LiveCluster"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live/{name}/storage:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get a cluster's snapshots and segments, and how far back it can be restored
      responses:
        "200": {description: "The result, cached for up to 10 seconds", content: {application/json: {schema: {$ref: "#/components/schemas/LiveStorage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live/{name}/keys:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Get a cluster's slow logs, hot keys and large keys
      description: |
        The first request starts sampling, which continues for 15 seconds after each request, so poll for results. Key names, command
        arguments and clients are included only for the `operate` and `admin` roles.
      responses:
        "200": {description: The results so far, content: {application/json: {schema: {$ref: "#/components/schemas/LiveKeys"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live/{name}/probes:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Check whether a new client could write through each machine
      description: |
        Probes the cluster's endpoint on every machine of `redoubt server` that is up. The probe writes no data.
      responses:
        "200": {description: "The results, also if probes have failed", content: {application/json: {schema: {$ref: "#/components/schemas/Probes"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/operations:
    get:
      summary: List operations, newest first
      description: |
        The newest 1,000 finished operations are retained.
      parameters: [{$ref: "#/components/parameters/resource"}, {$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/Operation"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/operations/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: Get an operation
      responses:
        "200": {description: The operation, content: {application/json: {schema: {$ref: "#/components/schemas/Operation"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/events:
    get:
      summary: List events, newest first
      description: |
        The newest 10,000 events are retained.
      parameters: [{name: type, in: query, description: Only events of this type, schema: {type: string, enum: [Normal, Warning]}}, {$ref: "#/components/parameters/resource"}, {$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/Event"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens:
    get:
      summary: List tokens
      responses:
        "200": {description: All tokens, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/Token"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a token
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewToken"}}}}
      responses:
        "201": {description: The token; its secret is shown only once, content: {application/json: {schema: {$ref: "#/components/schemas/CreatedToken"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens/self:
    get:
      summary: Get the token that authenticates this request
      responses:
        "200": {description: The token, content: {application/json: {schema: {$ref: "#/components/schemas/Token"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    delete:
      summary: Revoke a token with immediate effect
      responses:
        "204": {description: Revoked}
        default: {$ref: "#/components/responses/Problem"}
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: An API token (`rdt_<id>_<secret>`) or a trusted OpenID Connect ID token. It has a role and optionally a scope; requests outside them get 403.
  parameters:
    name: {name: name, in: path, required: true, description: The resource's name, schema: {type: string}}
    host: {name: name, in: path, required: true, description: The host's ID, schema: {type: string}}
    id: {name: id, in: path, required: true, description: The resource's ID, schema: {type: string}}
    after: {name: after, in: query, description: The `next` value of the previous page, schema: {type: string}}
    key: {name: key, in: query, required: true, description: "The key's bytes, percent-encoded", schema: {type: string}}
    db: {name: db, in: query, description: The database number, schema: {type: integer, minimum: 0, default: 0}}
    cursor: {name: cursor, in: query, description: The `next` value of the previous page, schema: {type: string}}
    limit: {name: limit, in: query, description: Maximum number of items per page, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
    resource: {name: resource, in: query, description: "Only items about this resource, such as `clusters/main`", schema: {type: string}}
    ifMatch: {name: If-Match, in: header, description: "The expected version, quoted as in `ETag`. An alternative to the `version` field", schema: {type: string}}
    idempotencyKey: {name: Idempotency-Key, in: header, description: "A unique value chosen by the client. A retry with the same key, body and token gets the original response instead of 409", schema: {type: string, maxLength: 64}}
  responses:
    Problem:
      description: |
        Errors are RFC 9457 problem details (`application/problem+json`). Programs should match on `type`. A validation error
        lists every invalid field:

        ```json
        {"type":"/problems/invalid","title":"Invalid fields","status":422,
         "detail":"num_replicas_per_shard: must be between 0 and 5, not 7","instance":"e70c936f-...",
         "errors":[{"path":"num_replicas_per_shard","message":"must be between 0 and 5, not 7"}]}
        ```

        | `type` | status | meaning |
        |---|---|---|
        | `/problems/malformed` | 400 | The body, a header or a query parameter cannot be parsed |
        | `/problems/unauthenticated` | 401 | The token is missing, invalid, expired or revoked |
        | `/problems/forbidden` | 403 | The token's role or scope does not allow the request |
        | `/problems/not-found` | 404 | The resource or path does not exist |
        | `/problems/method` | 405 | The path does not support the method; see the `Allow` header |
        | `/problems/exists` | 409 | The name is already in use |
        | `/problems/version` | 409 | The resource has changed; `version` is its current version |
        | `/problems/generation` | 409 | The regions have changed their roles since the given `generation` |
        | `/problems/in-use` | 409 | Other resources reference this one |
        | `/problems/deleting` | 409 | The resource is being deleted; wait for `operation` |
        | `/problems/protected` | 409 | The cluster has `deletion_protection` |
        | `/problems/built-in` | 409 | Built-in resources cannot be changed or deleted |
        | `/problems/phase` | 409 | The current phase of the cluster, import or restore does not allow the request |
        | `/problems/unfinished` | 409 | Another restore must be resumed or canceled first |
        | `/problems/gone` | 410 | The position is not in the log, or the cursor is no longer valid |
        | `/problems/too-large` | 413 | The body is too large, a stream's keys do not fit in `--changes-memory`, or a restore lacks temporary disk space |
        | `/problems/media-type` | 415 | The body is not JSON |
        | `/problems/invalid` | 422 | Field values are invalid; see `errors` |
        | `/problems/version-required` | 428 | The change does not say which version it is based on |
        | `/problems/too-many` | 429 | Too many failed logins from this address. Nothing was changed |
        | `/problems/internal` | 500 | A fault in the control plane; search its log for `instance` |
        | `/problems/busy` | 503 | Nothing was changed; retry |
        | `/problems/halted` | 503 | etcd was lost or restored from a backup; run `redoubt recover --all` |
        | `/problems/unavailable` | 503 | etcd did not respond in time. The change may or may not have been applied |

        While etcd has no quorum, a request waits up to 15 seconds for one. `GET /v1/health`, and any other `GET` with the header
        `Redoubt-Fail-Fast: true`, gets `/problems/unavailable` within 5 seconds, with the condition `NoQuorum` in `health`.
        On a server, `health` also has the machines and their conditions, if the token has no scope and was valid when that
        server lost the quorum.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  schemas:
    Health:
      type: object
      properties:
        status: {type: string, const: ok}
    Page:
      type: object
      properties:
        items: {type: array}
        next: {type: string, description: "The value of `after` for the next page; absent on the last page"}
    Resource:
      type: object
      properties:
        version: {type: integer, description: "Starts at 1 and increases with each change to `spec`"}
        spec: {type: object, description: "The desired state"}
        status: {type: object, description: "The observed state. Absent until the control plane has reconciled the resource, and in responses to changes of users, ACLs and parameter groups"}
        created: {$ref: "#/components/schemas/Time"}
        updated: {$ref: "#/components/schemas/Time"}
        deleting: {$ref: "#/components/schemas/Deletion", description: "Present while the resource is being deleted"}
        operation: {type: string, description: "In the response to a change, the ID of its operation; absent if nothing changed, unless the request repeats a cluster's failed or blocked update"}
    ClusterResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/Cluster"}, status: {$ref: "#/components/schemas/ClusterStatus"}}}
    UserResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/User"}, status: {$ref: "#/components/schemas/UserStatus"}}}
    IssuerResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/Issuer"}, status: {$ref: "#/components/schemas/IssuerStatus"}}}
    ACLResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/ACL"}, status: {$ref: "#/components/schemas/SetStatus"}}}
    ParameterGroupResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/ParameterGroup"}, status: {$ref: "#/components/schemas/SetStatus"}}}
    SnapshotResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/Snapshot"}, status: {$ref: "#/components/schemas/SnapshotStatus"}}}
    Deletion:
      type: object
      properties:
        requested: {$ref: "#/components/schemas/Time"}
        final_snapshot_name: {type: string}
        operation: {type: string}
    Time: {type: string, format: date-time}
    Name: {type: string, maxLength: 40, pattern: "^[a-z](-?[a-z0-9])*$"}
    Size: {type: string, description: "A size in bytes, such as `2GiB` or `256mb`. Units are powers of 1024", examples: [2GiB]}
    Tags: {type: object, maxProperties: 50, additionalProperties: {type: string, maxLength: 256}}
    Cluster:
      type: object
      required: [name, node_memory, acl_name]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        description: {type: string, maxLength: 255}
        engine_version: {type: string, description: "A version installed on a host. Defaults to the newest that is installed on enough hosts for the cluster's nodes. The only older version allowed is `upgrade.previous_engine_version` of the status, which rolls the upgrade back"}
        upgrade_policy: {type: string, description: "`pinned` keeps `redoubt server` from upgrading the cluster after its machines. Absent means `automatic`"}
        num_shards: {type: integer, minimum: 1, maximum: 500, default: 1, description: "A change reshards the cluster online. More than one shard requires cluster mode. Unchanged if omitted"}
        num_replicas_per_shard: {type: integer, minimum: 0, maximum: 5, default: 1}
        node_memory: {$ref: "#/components/schemas/Size", description: "Total memory of each node, from 64MiB to 24TiB"}
        port: {type: integer, minimum: 0, maximum: 65535, default: 0, description: "1024 or higher, or 0 for any port that is free on the hosts"}
        acl_name: {type: string, description: "The cluster's ACL. `open-access` allows all clients without a password"}
        parameter_group_name: {type: string, default: default}
        tls_enabled: {type: boolean, default: true}
        cluster_mode: {type: string, enum: [disabled, enabled], description: "`enabled` serves cluster clients instead of standalone and Sentinel clients. It can be enabled in place, but not disabled. Unchanged if omitted; a new cluster defaults to `enabled` if it has more than one shard"}
        snapshot_retention_limit: {type: integer, minimum: 0, maximum: 35, default: 0, description: "Days to retain automatic snapshots; 0 disables them"}
        snapshot_window: {type: string, description: "Daily window in UTC, such as `05:00-09:00`, of at least 60 minutes. Defaults to one hour at night"}
        maintenance_window: {type: string, description: "Weekly window in UTC, such as `sun:23:00-mon:01:30`, of at least 60 minutes. It is stored, but nothing waits for it. Choosing one returns a warning unless `upgrade_policy` is `pinned`, which prevents automatic upgrades. Defaults to one hour at night"}
        availability_zones: {type: array, maxItems: 16, items: {type: string}, description: "Zones in which nodes may be placed. Empty means all zones that have hosts"}
        tags: {$ref: "#/components/schemas/Tags"}
        snapshot_name: {type: string, description: "Snapshot to restore into the new cluster"}
        snapshot_uris: {type: array, items: {type: string}, description: "RDB files (`.rdb` or `.rdb.gz`) to load into the new cluster, such as `s3://bucket/dump.rdb`"}
        skip_unsupported: {type: boolean, description: "Skip unsupported data in those files. The `DataLeftOut` event lists what was skipped"}
        skip_unsupported_indexes: {type: boolean, description: "The same for search indexes only: no key is skipped"}
        allow_incomplete: {type: boolean, description: "Load those files even if they hold only some shards of a cluster, which is refused otherwise"}
        restore_from: {type: string, description: "Source cluster for point-in-time recovery. Without `kms_key_arn`, the new cluster inherits the source's key and `encrypt_snapshots`. The `restore_` fields are unchanged if omitted"}
        restore_at: {type: string, default: now, description: "The time to restore to, absolute (`2026-12-18T14:31:59Z`; UTC if it has no zone) or relative (`-10m`). Stored as an absolute UTC time when the cluster is created"}
        restore_at_seq: {type: integer, minimum: 1, description: "Instead of `restore_at`: the sequence number of the last log entry to restore. Rejected for a sharded source, where each shard has its own log"}
        kms_key_arn: {type: string, description: "Master key for encrypting the log: the ARN of an AWS KMS key (not an alias), or `file:PATH` of a key file on every host and control plane. It can be added or changed later, but not removed. Unchanged if omitted; a new cluster defaults to the control plane's `--default-kms-key-arn`"}
        encrypt_snapshots: {type: boolean, description: "Also encrypt snapshots with that key; they are then no longer plain RDB files. A new cluster with a key defaults to its source's value, or else to true from `defaults_version` 2. From that version, an update that adds the first key defaults to true too. With version 1, PUT leaves it unchanged only if `kms_key_arn` is omitted too"}
        defaults_version: {type: integer, minimum: 1, maximum: 2, description: "Absent means 1. Version 2 sets aside up to 100 MiB of `node_memory` for the program, and turns on `follow-etcd-leader` for a standalone cluster whose hosts have a core for it. A new cluster defaults to its source's version, or else to the control plane's `--defaults-version`. Unchanged if omitted. A change restarts the nodes one at a time"}
        inherit: {type: array, items: {type: string}, description: "The fields that a standby takes from the primary region when it is created. That request may list `node_memory`, which is then only raised, `cluster_mode` and `tls_enabled`"}
        endpoint_ports: {type: array, items: {type: integer}, description: "Moves the endpoint to these ports, whatever `port` says: for the primary, for readers, and for Sentinel clients. That closes its connections. Ports left off the end stay, and cluster mode uses only the first. A new standby defaults to its source's, if they are free. Unchanged if omitted"}
        restarted_at: {type: string, description: "Set it to the current time (RFC 3339) for a rolling restart, as `redoubt cluster restart` does. Unchanged if omitted."}
        ca_generation: {type: integer, minimum: 0, default: 0, description: "Increase it to rotate the cluster's certificate authority, as `redoubt cluster rotate-ca` does. It cannot decrease. Unchanged if omitted"}
        mirror_store: {type: string, description: "The other region's store, by its name in the control plane's `--mirror-store`. `none` stops the mirror. Unchanged if omitted. A change needs a token without a scope, and is rejected while the cluster is paired"}
        mirror_retention: {type: string, description: "How far back the mirror can be restored, such as `7d`. Unchanged if omitted. A change needs a token without a scope"}
        parameters: {type: object, additionalProperties: {type: string}, description: "Parameters that override the group's, and tuning such as `segment-age`. Unchanged if omitted. If a new cluster with `snapshot_name` or `restore_from` omits them, it inherits the source's, including those of the source's group unless it names a group other than `default`. A PUT replaces all of them, and in a PATCH null removes one"}
        default_user: {type: string, description: "The user that `AUTH` with only a password, and any login as `default`, means. Unchanged if omitted, and an empty string removes it. Setting it gets 422 unless the user is in the ACL, is on and has a password, and while the ACL has `default` or a node is too old for it. For a standby or a new, restored cluster, that is only a warning"}
        deletion_protection: {type: boolean, description: "Refuse to delete the cluster. Absent means false. Unchanged if omitted"}
        drill: {type: boolean, description: "Begin with the latest data of `restore_from`, and keep following its users, parameters and CA. It cannot be changed"}
        standby: {type: boolean, description: "Create the standby of the cluster with this name in `mirror_store`, or with `none` from its mirror in this region alone. It cannot be changed; the status has the current role. Without it, a creation gets 422 if `mirror_store` holds the primary of a pair with this name"}
    ClusterStatus:
      type: object
      properties:
        status: {type: string, enum: [creating, available, modifying, snapshotting, deleting, create-failed]}
        reason: {type: string, description: "Why the cluster differs from its spec; absent if it matches or is converging"}
        observed_version: {type: integer, description: "The newest version of the spec that has been fully applied"}
        cluster_endpoint: {$ref: "#/components/schemas/Endpoint", description: "Routes to the current primary and survives failovers. If the hosts cannot hold an endpoint, it is the primary's own address. In cluster mode, it is the address from which clients discover the nodes"}
        reader_endpoint: {$ref: "#/components/schemas/Endpoint", description: "Routes to a replica, or to the primary if there is none. Absent in cluster mode, like `primary_port` and `sentinel_port`"}
        endpoint_hosts: {type: array, items: {type: string}, description: "The addresses of all live hosts that serve the endpoints' ports. Absent with an `--endpoint-address`"}
        primary_port: {type: integer, description: "The port that routes to the primary on every host"}
        sentinel_port: {type: integer, description: "The port on which every host serves the Redis Sentinel protocol for this cluster"}
        ca_certificate: {type: string, description: "The CA certificate for verifying the nodes (PEM); absent without TLS"}
        shards: {type: array, items: {$ref: "#/components/schemas/ShardStatus"}}
        engine_version: {type: string, description: "The newest engine version ever assigned to a node. Only a rollback lowers it"}
        upgrade: {$ref: "#/components/schemas/UpgradeStatus"}
        engine_patch_version: {type: string, description: "The oldest engine version that a node is running"}
        parameter_group_status: {type: string, description: "`in-sync`, or `applying` while some nodes still run with other parameters"}
        applied: {type: object, additionalProperties: {$ref: "#/components/schemas/Time"}, description: "For the ACL, its users and the parameter group: the `updated` time of the version published to the nodes"}
        stopped: {type: boolean, description: "The cluster is being deleted and none of its nodes can acknowledge writes any more"}
        mirror_finished: {type: boolean, description: "The cluster is being deleted and nothing more is copied to its mirror"}
        pending_changes: {type: array, items: {type: string}, description: "The remaining steps, as text"}
        encryption_keys: {type: array, items: {type: string}, description: "All master keys that the cluster has used, current key first"}
        restorable_from: {$ref: "#/components/schemas/Time", description: "The earliest time that can be restored. It moves forward if you delete the snapshot at which the retained log starts"}
        log_retention: {type: string, description: "The effective `log-retention` parameter"}
        resharding: {$ref: "#/components/schemas/ReshardingStatus", description: "Absent unless a resharding is in progress"}
        spreading_primaries: {type: boolean, description: "Nodes have changed, and the primaries are still to be spread over hosts and zones"}
        data_origin: {type: string, enum: [created, found, adopted, unmirrored], description: "`found`: the data existed before the cluster, and deleting the cluster keeps it. It becomes `adopted` if the creation succeeds. `unmirrored`: the installation was rebuilt from mirrors, and this cluster had none. Absent for clusters of earlier versions"}
        region: {$ref: "#/components/schemas/RegionStatus", description: "Absent for a cluster without a mirror"}
    RegionStatus:
      type: object
      properties:
        role: {type: string, enum: [primary, standby]}
        generation: {type: integer}
        peer_ca_certificate: {type: string, description: "The other region's `ca_certificate`, once it is known"}
        inherited: {type: array, items: {type: string}, description: "What the cluster has from the other region although the resources here differ: `users/NAME`, `parameters/NAME` and `num_shards`. A primary keeps each until you change it here, or set another `acl_name` or `parameter_group_name`"}
        removed_users: {type: array, items: {type: string}, description: "The users in `inherited` that the other region has removed"}
    Region:
      type: object
      properties:
        role: {type: string, enum: [primary, standby]}
        generation: {type: integer, description: "Grows with each pairing, switchover and promotion; 0 before the first"}
        phase: {type: string, description: "This region's step, such as `primary`, `following` or `switching`"}
        lag_seconds: {type: number, description: "The mirror has all writes that are older than this"}
        problem: {type: string, description: "Why the mirror does not advance"}
    RegionPair:
      allOf: [{$ref: "#/components/schemas/Region"}]
      properties:
        settled: {type: boolean, description: "No switchover, promotion or set-up is in progress"}
        decided: {type: boolean, description: "The change in progress can no longer be cancelled, and `generation` already counts it"}
        activity: {type: string, description: "What this region is doing, or waiting for"}
        cancelled: {type: string, description: "In the primary region: why the last switchover was cancelled"}
        peer_phase: {type: string}
        peer_problem: {type: string, description: "Why the other region's bucket cannot be read"}
        findings: {type: array, items: {$ref: "#/components/schemas/StandbyFinding"}}
    StandbyFinding:
      type: object
      properties:
        severity: {type: string, enum: [unfit, unknown, warning], description: "`unfit` refuses a switchover"}
        message: {type: string}
    ChangeRegion:
      type: object
      required: [generation]
      properties:
        generation: {type: integer, minimum: 1, description: "The current generation. Any other gets 409, so a repeated request cannot switch back"}
        timeout: {type: string, description: "How long a switchover may stay undecided; `1m` by default"}
        allow_client_changes: {type: boolean, description: "Switch over although the standby's ports, TLS setting or dialect differ"}
    Promote:
      type: object
      required: [generation, allow_data_loss]
      properties:
        generation: {type: integer, minimum: 1, description: "The generation of the preview"}
        allow_data_loss: {type: boolean, description: "Must be true"}
        allow_key_loss: {type: boolean, description: "Also accept that a standby with too little memory evicts keys"}
    PromotionPreview:
      type: object
      properties:
        findings: {type: array, items: {$ref: "#/components/schemas/StandbyFinding"}}
        generation: {type: integer}
        heartbeat: {$ref: "#/components/schemas/Time", description: "When the primary region last reported"}
        complete_until: {$ref: "#/components/schemas/Time", description: "The standby has every write that was acknowledged before this time"}
        shards: {type: array, items: {$ref: "#/components/schemas/ShardReach"}}
    ShardReach:
      type: object
      properties:
        shard: {type: integer}
        seq: {type: integer, description: "The last log entry that the standby has"}
        time: {$ref: "#/components/schemas/Time"}
    ReshardingStatus:
      type: object
      properties:
        target_shards: {type: integer}
        slots_moved: {type: integer}
        slots_total: {type: integer, description: "The number of slots to move; 0 until the moves are planned"}
        bytes_moved: {type: integer}
        bytes_total: {type: integer}
        waiting_for: {type: string, description: "What the resharding waits for, other than copying"}
    ShardStatus:
      type: object
      properties:
        name: {type: string, examples: ["0001"], description: "The shard's number plus one. Resharding can leave gaps"}
        slots: {type: string, examples: [0-16383], description: "Comma-separated ranges; empty while the shard has no slots"}
        status: {type: string, enum: [creating, available, modifying, deleting]}
        etcd: {type: string, description: "The etcd cluster that holds the shard's log"}
        num_nodes: {type: integer}
        nodes: {type: array, items: {$ref: "#/components/schemas/NodeStatus"}}
        last_node: {type: integer, description: "The number of the newest node. Numbers are never reused"}
    NodeStatus:
      type: object
      properties:
        name: {type: string, examples: [shop-0001-003]}
        availability_zone: {type: string}
        host: {type: string}
        role: {type: string, description: "`primary`, `replica`, `loading` or empty"}
        endpoint: {$ref: "#/components/schemas/Endpoint"}
        engine: {type: string}
        state: {type: string}
        create_time: {$ref: "#/components/schemas/Time"}
    Endpoint:
      type: object
      properties:
        address: {type: string}
        port: {type: integer}
    Source:
      type: object
      description: "The fields have the same meaning as in Cluster"
      properties:
        snapshot_uris: {type: array, items: {type: string}}
        allow_incomplete: {type: boolean}
        restore_from: {type: string}
        restore_at: {type: string}
        restore_at_seq: {type: integer, minimum: 1}
    SourceCheck:
      type: object
      properties:
        missing: {type: array, items: {$ref: "#/components/schemas/FieldProblem"}, description: "Sources that do not exist yet and must be created first"}
    StreamNote:
      type: object
      properties:
        resume: {type: string, description: "Everything up to this position has been sent. Pass it as `from` to resume"}
        search: {$ref: "#/components/schemas/SearchProgress"}
        earlier: {type: integer, description: "In the last line of a history with `last`: the number of earlier changes"}
        oldest: {type: integer, description: "In the last line of a history: the oldest retained log entry, if earlier ones have been deleted"}
        shard: {type: integer, description: "In the history of a sharded cluster, each shard whose log is truncated has a line with `shard` and `oldest`"}
        progress: {$ref: "#/components/schemas/RestoreProgress"}
        plan: {$ref: "#/components/schemas/RestorePlan", description: "In the last line of the response to `plan-restore`"}
        lost: {$ref: "#/components/schemas/LostWrites"}
        end: {type: boolean, description: "Set on the last line"}
        error: {$ref: "#/components/schemas/Problem"}
    LostWrites:
      type: object
      properties:
        promotion: {type: integer, description: "The pair's generation at the promotion"}
        time: {type: string, format: date-time, description: "When the writes were set aside"}
        others: {type: array, items: {type: integer}, description: "The other promotions that have replaced this region"}
        gaps: {type: array, items: {type: string}, description: "The log entries whose writes cannot be listed"}
    RestoreRequest:
      type: object
      description: "Set exactly one of `at`, `at_seq`, `at_shards`, `before_flush` and `resume`"
      properties:
        at: {type: string, description: "The time to restore to, absolute (UTC if it has no zone) or relative (`-10m`)"}
        at_seq: {type: integer, minimum: 1, description: "Restore to the state after this log entry"}
        at_units: {type: integer, minimum: 0, description: "With `at_seq`: also include this many commands or transactions of the next entry"}
        at_shards: {type: array, items: {$ref: "#/components/schemas/RestorePoint"}, description: "In a sharded cluster: restore to these log entries. Shards that are omitted are taken at the same time"}
        before_flush: {type: boolean, description: "Restore to just before the last FLUSHALL or FLUSHDB"}
        resume: {type: boolean, description: "Return the plan of the unfinished restore. Excludes all other fields"}
        match: {type: array, items: {type: string}, description: "Only keys that match one of these patterns"}
        escaped: {type: boolean, description: 'The patterns contain escapes such as `\xff`, for keys that are not UTF-8'}
        dbs: {type: array, items: {type: integer, minimum: 0}, description: "Only these databases"}
        mode: {type: string, enum: [missing, overwrite, exact], default: missing, description: "`missing` creates keys that are missing now, `overwrite` also resets changed keys, and `exact` also deletes keys that did not exist then"}
    RestoreBasis:
      type: object
      description: "Identifies a plan. Pass it on unchanged"
      properties:
        id: {type: string}
        request: {$ref: "#/components/schemas/RestoreRequest"}
        seq: {type: integer, description: "The restore point is after this log entry"}
        units: {type: integer, description: "It also includes this many commands or transactions of the next entry"}
        time: {$ref: "#/components/schemas/Time", description: "The time of the restore point"}
        position: {type: integer, description: "Keys written after this log entry are skipped"}
        planned: {$ref: "#/components/schemas/Time"}
        checksum: {type: string}
        cut: {type: array, items: {$ref: "#/components/schemas/RestorePoint"}, description: "Replaces `seq` and `units` in a sharded cluster"}
        shards: {type: array, items: {$ref: "#/components/schemas/RestoreShard"}, description: "Replaces `position` in a sharded cluster"}
    RestorePoint:
      type: object
      properties:
        shard: {type: integer, minimum: 0}
        seq: {type: integer, minimum: 0, description: "The state after this entry of the shard's log"}
        units: {type: integer, minimum: 0, description: "Also include this many commands or transactions of the next entry"}
    RestoreShard:
      type: object
      properties:
        shard: {type: integer}
        position: {type: integer, description: "Keys written after this entry of the shard's log are skipped"}
        steps: {type: integer, description: "The number of keys that the plan changes on the shard"}
    RestorePlan:
      type: object
      properties:
        basis: {$ref: "#/components/schemas/RestoreBasis"}
        create: {$ref: "#/components/schemas/RestoreKeys", description: "Keys to create"}
        overwrite: {$ref: "#/components/schemas/RestoreKeys", description: "Keys to overwrite"}
        delete: {$ref: "#/components/schemas/RestoreKeys", description: "Keys to delete"}
        expired_early: {$ref: "#/components/schemas/RestoreKeys", description: "Those of `create` and `overwrite` that a wrong clock has expired, wholly or in part"}
        indexes: {type: array, items: {type: string}, description: "Search indexes and aliases to create"}
        changed: {$ref: "#/components/schemas/RestoreKeys", description: "Changed keys that this mode leaves"}
        added: {$ref: "#/components/schemas/RestoreKeys", description: "New keys that this mode leaves"}
        expired: {$ref: "#/components/schemas/RestoreKeys", description: "Keys that are not restored because their expiry time has passed"}
        bytes: {type: integer, description: "The estimated growth of the dataset"}
        notes: {type: array, items: {type: string}, description: "Warnings"}
    RestoreKeys:
      type: object
      properties:
        count: {type: integer}
        examples: {type: array, items: {$ref: "#/components/schemas/RestoreKey"}}
    RestoreKey:
      type: object
      properties:
        db: {type: integer}
        name: {type: string, description: "Shortened if it is long, and quoted unless it is plain text"}
    StartRestore:
      type: object
      required: [basis]
      properties:
        basis: {$ref: "#/components/schemas/RestoreBasis"}
    Restore:
      type: object
      properties:
        basis: {$ref: "#/components/schemas/RestoreBasis"}
        state: {type: string, enum: [running, canceling, stopped, finished, canceled]}
        user: {type: string, description: "The token or ACL user that started it"}
        problem: {type: string}
        out_of_memory: {type: boolean, description: "It stopped because the next key would exceed `maxmemory`"}
        progress: {$ref: "#/components/schemas/RestoreProgress"}
        steps: {type: integer, description: "The number of keys in the plan; 0 until the first write"}
        created: {type: integer}
        overwritten: {type: integer}
        deleted: {type: integer}
        skipped: {type: integer, description: "Keys that were written after the plan was made"}
        expired: {type: integer, description: "Keys whose expiry time passed after the plan was made"}
        denied: {type: integer, description: "Keys that ACL rules protected, in a restore that did not use the API"}
        unrecorded: {type: integer, description: "Keys of shards that have ended their part, and have since been removed or had another restore"}
        skipped_keys: {$ref: "#/components/schemas/RestoreKeys", description: "The skipped keys that the last attempt saw"}
    RestoreProgress:
      type: object
      properties:
        phase: {type: string, examples: [restoring keys]}
        done: {type: integer}
        total: {type: integer, description: "0 if unknown"}
    SearchProgress:
      type: object
      description: "How far the search for a key's history is, in segments"
      properties:
        segments: {type: integer, description: "In the requested time"}
        checked: {type: integer, description: "Whose key filter has been read"}
        matching: {type: integer, description: "That may contain the key"}
        read: {type: integer}
    Bytes:
      type: object
      description: "A byte string. The empty string has no fields"
      properties:
        text: {type: string, description: "The bytes, if they are UTF-8"}
        base64: {type: string, description: "The bytes, otherwise"}
        omitted: {type: integer, description: "The number of bytes cut off at the end"}
    Key:
      type: object
      properties:
        name: {$ref: "#/components/schemas/Bytes"}
        type: {type: string, description: "As `TYPE` returns it; empty in a search if the name is longer than 4 KiB"}
        ttl_ms: {type: integer, description: "Absent if the key does not expire"}
        length: {type: integer, description: "Bytes of a string, or the number of elements"}
        memory: {type: integer, description: "As `MEMORY USAGE` returns it"}
    KeyPage:
      type: object
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Key"}}
        next: {type: string, description: "Absent when the search is complete"}
        databases: {type: array, items: {$ref: "#/components/schemas/Database"}, description: "The databases that have keys. With several shards, only the first page has them, summed over the available shards"}
    Database:
      type: object
      properties:
        db: {type: integer}
        keys: {type: integer}
    ValuePage:
      allOf: [{$ref: "#/components/schemas/Key"}]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/ValueItem"}}
        next: {type: string, description: "Absent on the last page"}
        groups: {type: array, items: {$ref: "#/components/schemas/ConsumerGroup"}, description: "The first 50 consumer groups of a stream"}
        omitted_groups: {type: integer}
    ValueItem:
      type: object
      description: "A part of a string, an element of a collection, or an entry of a stream"
      properties:
        index: {type: integer, description: "The offset in a string, or the index in a list or sorted set"}
        id: {type: string, description: "The ID of a stream entry"}
        field: {$ref: "#/components/schemas/Bytes"}
        value: {$ref: "#/components/schemas/Bytes"}
        score: {type: string}
        ttl_ms: {type: integer, description: "The TTL of a hash field"}
        fields: {type: array, items: {$ref: "#/components/schemas/ValueItem"}, description: "The first 50 fields of a stream entry"}
        omitted_fields: {type: integer}
    ConsumerGroup:
      type: object
      properties:
        name: {$ref: "#/components/schemas/Bytes"}
        last_delivered: {type: string}
        pending: {type: integer}
        lag: {type: integer, description: "Absent if unknown"}
        consumer_count: {type: integer}
        consumers: {type: array, items: {$ref: "#/components/schemas/Consumer"}, description: "The first 50"}
    Consumer:
      type: object
      properties:
        name: {$ref: "#/components/schemas/Bytes"}
        pending: {type: integer}
        idle_ms: {type: integer}
    UserInput:
      type: object
      required: [name, access_string]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        access_string: {type: string, examples: ["on ~app:* +@read"], description: "Redis 7 ACL rules, without passwords. Validated with the node's own parser"}
        authentication: {type: string, enum: [password, oidc, no-password-required], default: password}
        passwords: {type: array, maxItems: 2, writeOnly: true, items: {type: string, minLength: 16, maxLength: 128}, description: "Replaces the user's passwords; unchanged if omitted. Accepted only over TLS, and never returned or logged. Only unsalted SHA-256 hashes are stored, as in Redis, so use long random passwords"}
        issuer: {type: string, description: "With `oidc`: the name of the issuer whose tokens log in as the user"}
        audience: {type: string, description: "With `oidc`: the claim `aud` that a token must have. Default audiences of other services are refused"}
        subject: {type: string, description: "With `oidc`: the claim `sub` that a token must have, where `*` matches any text"}
        claims: {type: object, maxProperties: 8, additionalProperties: {type: string}, description: "With `oidc`: further claims that a token must have, where `*` matches any text. Of a list, one element must match"}
        tags: {$ref: "#/components/schemas/Tags"}
    User:
      type: object
      properties:
        name: {$ref: "#/components/schemas/Name"}
        access_string: {type: string}
        authentication: {type: string, enum: [password, oidc, no-password-required]}
        password_count: {type: integer}
        issuer: {type: string}
        audience: {type: string}
        subject: {type: string}
        claims: {type: object, additionalProperties: {type: string}}
        tags: {$ref: "#/components/schemas/Tags"}
    UserStatus:
      type: object
      properties:
        status: {type: string, enum: [active, modifying, unreadable], description: "`unreadable` while a node, such as one of another version, cannot parse the access string; `modifying` until the last change has been published to every cluster that has the user"}
        acl_names: {type: array, items: {type: string}, description: "ACLs that contain the user"}
        unread: {type: array, items: {$ref: "#/components/schemas/UnreadRules"}}
    UnreadRules:
      type: object
      description: "A node that cannot parse a user's access string. `redoubt user show` and `terraform plan` warn about it"
      properties:
        cluster: {type: string}
        node: {type: string}
        reason: {type: string}
        kept: {type: boolean, description: "If true, the node still applies the user's previous rules. If false, the user cannot log in to that node"}
    SetStatus:
      type: object
      properties:
        status: {type: string, enum: [active, modifying], description: "`modifying` until the last change has been published to every cluster that uses the resource"}
        clusters: {type: array, items: {type: string}, description: "Clusters that use the resource"}
    Issuer:
      type: object
      required: [name, url]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        url: {type: string, description: "An https URL, exactly as in the claim `iss` of the issuer's tokens. It cannot be changed"}
        ca: {type: string, description: "The CA of that URL in PEM format. Defaults to the CAs of the control planes' systems"}
        keys: {type: string, description: "A JSON Web Key Set to use instead of the published one. The issuer is then never contacted"}
        keep_keys: {type: string, default: 24h, description: "How long fetched keys stay valid while the issuer is unavailable, from `15m` to `30d`"}
        tags: {$ref: "#/components/schemas/Tags"}
    IssuerStatus:
      type: object
      properties:
        status: {type: string, enum: [pending, active, failing, expired], description: "`failing` if the last attempt to fetch the keys has failed, and `expired` if there are no valid keys"}
        key_ids: {type: array, items: {type: string}}
        fetched: {$ref: "#/components/schemas/Time"}
        expires: {$ref: "#/components/schemas/Time", description: "When logins begin to fail, unless the keys are fetched again"}
        error: {type: string, description: "Why the last attempt has failed"}
    ACL:
      type: object
      required: [name]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        user_names: {type: array, maxItems: 100, uniqueItems: true, items: {type: string}}
        tags: {$ref: "#/components/schemas/Tags"}
    ParameterGroup:
      type: object
      required: [name]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        family: {type: string, enum: [redoubt_redis7, memorydb_redis7, memorydb_valkey7], default: redoubt_redis7}
        description: {type: string, maxLength: 255}
        parameters: {type: object, additionalProperties: {type: string}, description: "Settings by their redis.conf names, and Redoubt's own: `log-retention` (the point-in-time recovery window, such as `90m` or `7d`; default `24h`; `0` keeps the log after the two newest snapshots), `replica-fresh-reads` (`yes` makes replicas reply only once they have every acknowledged write; default `no`) and `replica-fresh-timeout` (milliseconds until such a read fails; default `2000`)"}
        tags: {$ref: "#/components/schemas/Tags"}
    Snapshot:
      type: object
      required: [name, cluster_name]
      properties:
        name: {type: string}
        cluster_name: {$ref: "#/components/schemas/Name"}
        tags: {$ref: "#/components/schemas/Tags"}
        temporary: {type: boolean, description: "Set on a final snapshot that the control plane has named, which expires. It is encrypted if its cluster's log was. Clear it to keep the snapshot"}
    SnapshotStatus:
      type: object
      properties:
        status: {type: string, enum: [creating, available, deleting, failed]}
        expires_at: {$ref: "#/components/schemas/Time", description: "When a `temporary` snapshot is deleted: 7 days after its cluster's deletion has finished"}
        source: {type: string, enum: [manual, automated, system], description: "`manual` snapshots are kept until you delete them, unless they are `temporary`. `automated` ones expire after `snapshot_retention_limit` days. `system` ones speed up node starts and support `log-retention`"}
        reason: {type: string}
        created_at: {$ref: "#/components/schemas/Time"}
        cluster_name: {type: string}
        cluster_configuration: {$ref: "#/components/schemas/Cluster", description: "The cluster's spec at the time of the snapshot"}
        parameters: {type: object, additionalProperties: {type: string}, description: "The cluster's parameters at that time, including those of its group"}
        uris: {type: array, items: {type: string}, description: "One file per shard"}
        size: {$ref: "#/components/schemas/Size"}
        keys: {type: integer}
        encryption_keys: {type: array, items: {type: string}, description: "All master keys that the cluster had used, current key first"}
    Plan:
      type: object
      required: [changed, effects]
      properties:
        changed: {type: boolean, description: False if the resource is already as requested}
        effects: {type: array, items: {$ref: "#/components/schemas/Effect"}, description: "Sorted by cluster, and then the most serious first"}
        warning: {type: string, description: "What the real request would return in `Redoubt-Warning`"}
    Effect:
      type: object
      required: [kind, message]
      properties:
        kind: {type: string, enum: [loss, close, risk, restart, change]}
        cluster: {type: string}
        field: {type: string, description: "The cluster's field that causes it, if a single one does"}
        message: {type: string}
        irreversible: {type: boolean, description: Setting the old value again does not undo it}
    DeleteCluster:
      type: object
      properties:
        final_snapshot_name: {type: string, description: "Name of a snapshot to create before the cluster is deleted, which does not expire. If omitted, the snapshot is `temporary`, and a repeated deletion keeps its earlier choice"}
        default_final_snapshot: {type: boolean, description: "Has no effect. A control plane of release 880de4ed creates a `temporary` snapshot only if this is set, and if it has `--final-snapshots`"}
        skip_final_snapshot: {type: boolean, description: "Create no final snapshot, and cancel that of an earlier request. A snapshot that is already complete is kept"}
        generation: {type: integer, description: "If given, the deletion gets 409 unless this is still the cluster's region generation"}
    NewImport:
      type: object
      required: [sources]
      properties:
        sources: {type: array, minItems: 1, maxItems: 500, items: {type: string}, description: "`redis://[user@]host[:port]`, or `rediss://` for TLS: one server, or the primary of each shard"}
        password: {type: string, writeOnly: true, maxLength: 4096}
        ca_certificate: {type: string, maxLength: 16384, description: "PEM. Defaults to the system's root CAs"}
        client_certificate: {type: string, maxLength: 16384, description: PEM}
        client_key: {type: string, writeOnly: true, maxLength: 4096, description: PEM}
        skip_unsupported: {type: boolean, description: "Skip unsupported data, such as values of module types"}
        skip_unsupported_indexes: {type: boolean, description: "Skip search indexes that cannot be imported, but no keys"}
    SwitchImport:
      type: object
      properties:
        force: {type: boolean, description: "Open the cluster with the complete copy that it has, without contacting the sources. For sources that no longer exist"}
        writers_stopped: {type: boolean, description: "Confirms that you have stopped all writers, so the sources are not paused. Required if they block PSYNC or CLIENT PAUSE"}
    Import:
      type: object
      properties:
        cluster: {type: string}
        sources: {type: array, items: {type: string}}
        skip_unsupported: {type: boolean}
        skip_unsupported_indexes: {type: boolean}
        phase: {type: string, enum: [connecting, copying, following, copied, switching, opening, canceling, switched, canceled, failed]}
        problem: {type: string, description: "Why the import failed or is stalled"}
        switch_error: {type: string, description: "Why the last switch was abandoned"}
        keys: {type: integer}
        total_keys: {type: integer, description: "Number of keys on the sources"}
        skipped: {type: integer}
        bytes: {type: integer}
        bytes_per_second: {type: integer}
        lag_bytes: {type: integer, description: "Bytes of the sources' replication streams that are not committed yet. While `problem` is set, the real lag may be larger"}
        notes: {type: array, items: {type: string}, description: "What was compared and what was skipped"}
        paused_until: {$ref: "#/components/schemas/Time"}
        started: {$ref: "#/components/schemas/Time"}
        updated: {$ref: "#/components/schemas/Time"}
        direct_import: {type: string, enum: [running, stalled], description: "Set by GET if this import is over, and the cluster rejects writes for a later one that the control plane does not run"}
    Failover:
      type: object
      properties:
        shard: {type: integer, minimum: 0, default: 0, description: "The shard's number: 0 for the shard named `0001`. If it is 0 and `to` is set, that node's shard is used"}
        to: {type: string, description: "The node to promote. Defaults to any replica"}
        force: {type: boolean, default: false, description: "Also accepts a replica whose server cannot reach the bucket"}
    UpgradeStatus:
      type: object
      properties:
        previous_engine_version: {type: string, description: "The version before the last upgrade, until a format level that it cannot read is finalized"}
        rollback_obstacle: {type: string, description: "Why the cluster cannot return to that version now"}
        rolled_back_from: {type: string, description: "The version that a rollback has left"}
        finalized_level: {type: integer, description: "The finalized format level, if it is above 11"}
        waiting: {type: string, description: "What a higher format level waits for"}
    FinalizeUpgrade:
      type: object
      properties:
        after: {type: string, description: "Finalize after this time instead of now, such as `30d`"}
    Finalization:
      type: object
      properties:
        level: {type: integer, description: "The format level that the shards may rise to"}
        changed: {type: boolean, description: "False if no level was waiting"}
        waiting: {type: string, description: "What a higher level now waits for"}
    Host:
      type: object
      properties:
        id: {type: string}
        instance: {type: string, description: "Identifies the agent's data directory; assigned once"}
        az: {type: string}
        address: {type: string}
        memory: {$ref: "#/components/schemas/Size"}
        first_port: {type: integer}
        last_port: {type: integer}
        first_endpoint_port: {type: integer, description: "Start of the port range for cluster endpoints; absent if the host serves no endpoints"}
        cpus: {type: integer, description: "Usable cores"}
        last_endpoint_port: {type: integer}
        engines: {type: array, items: {type: string}, description: "Installed engine versions, oldest first"}
        cluster_engines: {type: array, items: {type: string}, description: "The engine versions with which the host can run cluster mode"}
        rolling_restarts: {type: boolean, description: "Its agent restarts nodes in place for a cluster's `restarted_at`."}
        tuning: {type: boolean, description: "Its agent reports `node_config` and `node_settings`, and lets a cluster's parameters override them"}
        node_config: {type: object, additionalProperties: {type: string}, description: "The parameters in its agent's `--node-config`"}
        node_settings: {type: object, additionalProperties: {type: string}, description: "The tuning from `redoubt server set`, which overrides `node_config`"}
        default_user_engines: {type: array, items: {type: string}, description: "The engines that support a cluster's `default_user`"}
        engine_levels: {type: object, additionalProperties: {type: integer}, description: "The format level that each engine reads. A program that stands in for another version is omitted"}
        agent: {type: string, description: Version of the agent}
        started: {$ref: "#/components/schemas/Time"}
        draining: {type: boolean}
        unfit:
          type: object
          description: "Present while nodes on this server could not serve as primaries. New nodes go to it only if no other has room"
          properties:
            ports: {type: array, items: {type: integer}, description: "Ports to which most servers cannot connect"}
            unreachable: {type: string, description: "The evidence for the first of those ports"}
            no_bucket: {type: string, description: "The evidence that only this server cannot read the bucket"}
            replace: {type: boolean, description: "Its replicas move to other servers that have room"}
        etcd_user: {type: string, description: "The name in the agent's etcd client certificate"}
        encryption_keys: {type: array, items: {type: string}, description: "Master keys with which the agent can decrypt private keys"}
    Operation:
      type: object
      properties:
        id: {type: string, description: "IDs increase over time"}
        kind: {type: string, enum: [create, update, delete, restore, snapshot, failover]}
        resource: {type: string, examples: [clusters/main]}
        version: {type: integer, description: "The resource's version after this change"}
        state: {type: string, enum: [pending, running, done, failed]}
        arguments: {type: object, additionalProperties: {type: string}}
        progress: {$ref: "#/components/schemas/Progress"}
        by: {type: string, description: "The caller that requested it"}
        idempotency_key: {type: string, description: "The request's `Idempotency-Key`"}
        started: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        error: {type: string, description: Why it failed}
    Progress:
      type: object
      properties:
        done: {type: integer, description: "Completed steps"}
        total: {type: integer, description: "Total steps; 0 if unknown"}
        text: {type: string}
    Event:
      type: object
      properties:
        id: {type: string, description: "IDs increase over time"}
        time: {$ref: "#/components/schemas/Time"}
        resource: {type: string, examples: [clusters/main]}
        type: {type: string, enum: [Normal, Warning]}
        reason: {type: string, description: "A machine-readable word"}
        message: {type: string, description: "Human-readable text"}
    EtcdCluster:
      type: object
      properties:
        name: {type: string, description: "`main` is the control plane's own etcd"}
        endpoints: {type: array, items: {type: string}}
        draining: {type: boolean, description: "It gets no new shards, and resharding replaces those that it has"}
        healthy: {type: boolean, description: "It has just answered a linearizable read, all its voting members are up, and it has no alarm"}
        error: {type: string, description: "Why it is not healthy"}
        shards: {type: array, items: {$ref: "#/components/schemas/EtcdShard"}}
    EtcdShard:
      type: object
      properties:
        cluster: {type: string}
        shard: {type: integer}
    RegisterEtcd:
      type: object
      required: [endpoints]
      properties:
        endpoints: {type: array, minItems: 1, items: {type: string}, description: "The client URLs of all its members"}
    HealthReport:
      type: object
      properties:
        state: {type: string, enum: [ok, unknown, warning, critical], description: "The highest severity among the conditions"}
        checked: {type: string, format: date-time}
        conditions: {type: array, items: {$ref: "#/components/schemas/Condition"}, description: "The most severe first"}
        machines: {type: array, items: {$ref: "#/components/schemas/MachineHealth"}, description: "Empty without `redoubt server`"}
        clusters: {type: array, items: {$ref: "#/components/schemas/ClusterHealth"}}
    Condition:
      type: object
      properties:
        code: {type: string, description: "Such as `NoPrimary`. Later versions may add codes"}
        severity: {type: string, enum: [unknown, warning, critical]}
        cluster: {type: string}
        machine: {type: string}
        part: {type: string, description: "Such as a shard, a node or a directory"}
        since: {type: string, format: date-time, description: "When a check first found it"}
        message: {type: string}
        advice: {type: string}
        runbook: {type: string, description: "Its section of the documentation, such as `docs/operating/runbooks.md#noprimary`. Absent if a server of an earlier version made the check"}
    MachineHealth:
      type: object
      properties:
        name: {type: string}
        state: {type: string, enum: [ok, unknown, warning, critical]}
        address: {type: string}
        az: {type: string}
        role: {type: string, enum: [voter, learner, worker]}
        status: {type: string, enum: [ready, waiting, down, removing]}
        version: {type: string}
        certificates_expire: {type: string, format: date-time}
        disks: {type: array, items: {$ref: "#/components/schemas/Disk"}}
        clock_offset_seconds: {type: integer, description: "How far its clock was ahead of `checked`, or behind if negative. Absent if no difference was measured"}
    Disk:
      type: object
      properties:
        path: {type: string}
        free_bytes: {type: integer}
        total_bytes: {type: integer}
        error: {type: string, description: "Why the sizes are unknown"}
        read_only: {type: boolean, description: "The file system refuses all writes"}
    ClusterHealth:
      type: object
      properties:
        name: {type: string}
        state: {type: string, enum: [ok, unknown, warning, critical], description: "Never `ok` while the cluster is being created or deleted"}
        status: {type: string, description: "As in the cluster's status"}
    Settings:
      type: object
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Setting"}, description: "Sorted by name. A setting that differs between machines appears once for each value"}
        applying: {type: boolean, description: "Some nodes may still run with earlier values"}
    Setting:
      type: object
      properties:
        name: {type: string}
        value: {type: string, description: "Empty if there is none, or a node determines it at startup"}
        source: {type: string, enum: [default, machine, installation, group, cluster, inherited, earlier], description: "`earlier` marks a value that the control plane has yet to replace"}
        detail: {type: string, description: "Such as the name of the group"}
        machines: {type: array, items: {type: string}, description: "Absent if the value applies on all of the cluster's machines"}
    Probes:
      type: object
      properties:
        endpoints: {type: array, items: {$ref: "#/components/schemas/EndpointProbe"}, description: "Empty without `redoubt server`, and while the cluster is being created or deleted"}
    EndpointProbe:
      type: object
      properties:
        machine: {type: string}
        address: {type: string}
        result: {type: string, description: "As in the metric `redoubt_probe_results_total`. All but `ok`, `standby`, `importing` and `unknown` are failures"}
        detail: {type: string}
        seconds: {type: number, description: "How long the probe took"}
    LiveCluster:
      type: object
      properties:
        name: {type: string}
        status: {type: string, description: "Absent if no control plane manages the cluster"}
        reason: {type: string}
        description: {type: string}
        endpoint: {type: string}
        url: {type: string, description: "The endpoint as a URL, without a login"}
        ca_certificate: {type: string, description: "The CA that clients need, in PEM. In a pair of regions, it includes the other region's"}
        shards: {type: array, items: {$ref: "#/components/schemas/LiveShard"}}
        error: {type: string, description: "Why `shards` is missing"}
        resharding: {type: object, description: "As in the cluster's status"}
        upgrade: {$ref: "#/components/schemas/UpgradeStatus"}
        region: {$ref: "#/components/schemas/Region", description: "Absent for a cluster without a mirror"}
    LiveShard:
      type: object
      properties:
        shard: {type: integer}
        primary: {type: string, description: "Absent if the shard has no primary"}
        epoch: {type: integer}
        tail: {type: integer, description: "Sequence number of the last committed log entry"}
        sealed: {type: integer, description: "Sequence number of the last log entry in a segment"}
        sealed_at: {$ref: "#/components/schemas/Time"}
        nodes: {type: array, items: {$ref: "#/components/schemas/LiveNode"}}
        etcd: {type: string, description: "The etcd cluster that holds its log. Absent in a standalone cluster"}
        error: {type: string, description: "Set if that etcd is unavailable. The shard's slots, nodes and log are then unknown"}
        membership: {type: object, description: "Its `state` and `slots`, as in `redoubt status --json`. Absent unless the cluster is sharded"}
        usage: {type: object, description: "Its `keys`, `bytes`, `largest_slot` and `load` with the `busiest_slots`, as in `redoubt status --json`"}
        migrations: {type: array, items: {type: object}, description: "The unfinished moves of slots from this shard, as in `redoubt status --json`"}
    LiveNode:
      type: object
      properties:
        id: {type: string}
        zone: {type: string}
        address: {type: string}
        role: {type: string, description: "`primary`, `replica`, `loading`, `deposed` or `absent`"}
        version: {type: string}
        started: {$ref: "#/components/schemas/Time"}
        max_clients: {type: integer, description: "Its effective `maxclients`. Absent without a report"}
        snapshotting: {type: boolean}
        snapshot_error: {type: string}
        report: {$ref: "#/components/schemas/NodeReport"}
        error: {type: string, description: "Why `report` is missing"}
    LiveStorage:
      type: object
      properties:
        snapshots: {type: array, items: {$ref: "#/components/schemas/LiveSnapshot"}, description: "Newest first"}
        logs: {type: array, items: {$ref: "#/components/schemas/LiveLog"}}
        error: {type: string, description: "Why the result is incomplete"}
    LiveSnapshot:
      type: object
      properties:
        name: {type: string}
        time: {$ref: "#/components/schemas/Time", description: "The time of the snapshot's data"}
        source: {type: string}
        keys: {type: integer}
        bytes: {type: integer}
        error: {type: string, description: "Why the snapshot is unusable"}
    LiveLog:
      type: object
      description: "The segments after a shard's newest snapshot"
      properties:
        shard: {type: integer}
        restorable_from: {$ref: "#/components/schemas/Time"}
        segments: {type: integer}
        bytes: {type: integer}
        newest: {type: array, items: {$ref: "#/components/schemas/LiveSegment"}, description: "Oldest first"}
    LiveSegment:
      type: object
      properties:
        first: {type: integer}
        last: {type: integer}
        bytes: {type: integer}
        time: {$ref: "#/components/schemas/Time"}
    LiveKeys:
      type: object
      properties:
        named: {type: boolean, description: "If false, key names, arguments and clients are omitted"}
        nodes: {type: array, items: {$ref: "#/components/schemas/LiveNodeKeys"}}
    LiveNodeKeys:
      type: object
      properties:
        id: {type: string}
        keys: {$ref: "#/components/schemas/NodeKeys"}
        error: {type: string, description: "Why `keys` is missing"}
    NodeReport:
      type: object
      properties:
        applied: {type: integer, description: "Sequence number of the last committed log entry that the node has applied"}
        max_memory: {type: integer}
        head_limit: {type: integer}
        busy: {type: boolean, description: "A slow command prevents the node from taking samples"}
        troubles: {type: array, items: {type: string}}
        terms: {type: array, items: {$ref: "#/components/schemas/NodeTerm"}, description: "This process's most recent terms as primary, oldest first"}
        samples: {type: array, items: {$ref: "#/components/schemas/NodeSample"}, description: "Oldest first"}
        keys: {$ref: "#/components/schemas/NodeKeys", description: "Never set here: see /v1/live/{name}/keys"}
        slots: {type: object, description: "Never set here: the usage of each hash slot, which the shard's `usage` summarizes"}
        indexes: {type: array, items: {$ref: "#/components/schemas/NodeIndex"}, description: "A primary's search indexes. Older nodes omit them"}
        vitals: {type: object, description: "Never set here: the measurements behind /v1/health"}
    NodeIndex:
      type: object
      description: "One shard's part of a search index, including the keys of slots that are moving"
      properties:
        name: {type: string}
        state: {type: string, enum: [ready, building, failed, reverted, unreadable], description: "`failed` and `reverted`: the index, or its last `FT.ALTER`, exceeded `maxmemory`"}
        progress: {type: number, description: "Of the build, from 0 to 1"}
        documents: {type: integer}
        bytes: {type: integer}
        failures: {type: integer, description: "Writes whose document could not be indexed"}
        pending_vectors: {type: integer, description: "Vectors that are not yet in an HNSW graph"}
    NodeTerm:
      type: object
      properties:
        epoch: {type: integer}
        began: {$ref: "#/components/schemas/Time"}
    NodeSample:
      type: object
      description: "A node's metrics over two seconds. Rates are per second. Durations are in seconds, and absent if nothing was measured"
      properties:
        time: {type: integer, description: "Unix milliseconds, a multiple of 2000"}
        primary: {type: boolean}
        commands: {type: number}
        errors: {type: number}
        bytes_in: {type: number}
        bytes_out: {type: number}
        command_p50: {type: number}
        command_p99: {type: number}
        commit_p50: {type: number}
        commit_p99: {type: number}
        lag: {type: integer, description: "Log entries that a replica knows of but has not applied"}
        head_bytes: {type: integer}
        data_bytes: {type: integer}
        keys: {type: integer}
        clients: {type: integer}
        hits: {type: number, description: "Lookups by reading commands that found their key. Older nodes omit this and the following fields"}
        misses: {type: number}
        evicted: {type: number, description: "Keys deleted to stay below `maxmemory`"}
        expired: {type: number, description: "Keys deleted because they expired"}
        by_command: {type: object, additionalProperties: {type: number}, description: "The 20 most frequent commands, by name"}
    NodeKeys:
      type: object
      properties:
        slow: {type: array, items: {$ref: "#/components/schemas/NodeSlow"}, description: "Newest first"}
        slower_than: {type: number, description: "The slow log threshold in seconds; negative if the slow log is disabled"}
        hot: {type: array, items: {$ref: "#/components/schemas/NodeHotKey"}}
        large: {$ref: "#/components/schemas/NodeSearch"}
    NodeSlow:
      type: object
      properties:
        time: {$ref: "#/components/schemas/Time"}
        took: {type: number, description: "Seconds"}
        command: {type: string}
        arguments: {type: array, items: {type: string}}
        client: {type: string, description: "Address and name"}
    NodeHotKey:
      type: object
      description: Estimated commands per second
      properties:
        db: {type: integer}
        name: {type: string}
        reads: {type: number}
        writes: {type: number}
    NodeSearch:
      type: object
      properties:
        keys: {type: array, items: {$ref: "#/components/schemas/NodeLargeKey"}, description: "Largest first"}
        seen: {type: integer}
        ended: {$ref: "#/components/schemas/Time", description: "Absent while the scan is running"}
    NodeLargeKey:
      type: object
      properties:
        db: {type: integer}
        name: {type: string}
        type: {type: string}
        bytes: {type: integer}
        elements: {type: integer, description: "Absent for a string"}
    Token:
      type: object
      properties:
        id: {type: string}
        description: {type: string}
        role: {$ref: "#/components/schemas/Role"}
        created: {$ref: "#/components/schemas/Time"}
        created_by: {type: string}
        expires: {$ref: "#/components/schemas/Time", description: "Absent if the token never expires"}
        sliding: {type: boolean, description: "Using the token moves `expires` to 90 days from then. A use is recorded at most once per hour"}
        clusters: {$ref: "#/components/schemas/Scope"}
    NewToken:
      type: object
      required: [role]
      properties:
        description: {type: string, maxLength: 255}
        role: {$ref: "#/components/schemas/Role"}
        expires: {$ref: "#/components/schemas/Time", description: "A fixed expiry. By default, the token expires after 90 days without use"}
        never_expires: {type: boolean, default: false, description: Valid until it is revoked}
        clusters: {$ref: "#/components/schemas/Scope"}
    Scope: {type: array, minItems: 1, maxItems: 100, items: {type: string}, examples: [[shop, "shop-*"]], description: "Cluster names or name patterns that the token is limited to; they also select the users, ACLs and parameter groups that it may change. Absent means no limit. Not allowed with the `admin` role"}
    CreatedToken:
      allOf: [{$ref: "#/components/schemas/Token"}]
      properties:
        token: {type: string, description: "The bearer token"}
    Role: {type: string, enum: [read, read-data, operate, admin]}
    Problem:
      type: object
      properties:
        type: {type: string, examples: [/problems/invalid]}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        instance: {type: string, description: "The request ID, also in the `X-Request-Id` header and the control plane's log"}
        errors: {type: array, items: {$ref: "#/components/schemas/FieldProblem"}}
        version: {type: integer, description: "For `/problems/version`: the resource's current version"}
        operation: {type: string, description: "For `/problems/deleting`: the operation to wait for"}
        resume: {type: string, description: "For `/problems/busy`: the position at which a change stream would have begun. Pass it as `from` in the next attempt, to miss no change"}
        health: {$ref: "#/components/schemas/HealthReport", description: "For `/problems/unavailable`: what is wrong, if etcd has no quorum"}
    FieldProblem:
      type: object
      properties:
        path: {type: string, examples: ["user_names[1]"]}
        message: {type: string}
