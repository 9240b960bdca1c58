openapi: 3.1.0
info:
  title: Redoubt control plane
  version: "1"
  description: |
    Clusters, users, ACLs, parameter groups and snapshots of Redoubt. Names and meaning are those of
    Amazon MemoryDB where it has them.

    A change names the version of the resource that it was made from, in the field `version` or as
    `If-Match`, and is refused with 409 when there is a later one. Each change makes an operation. Those of
    users, ACLs and parameter groups are done at once; those of clusters and snapshots are carried out
    afterwards: ask for the operation until its state is `done` or `failed`. Several changes of one cluster
    may be under way at the same time; the newest wins.

    Bodies are read strictly: a field that is not described here is refused.
security:
  - token: []
paths:
  /healthz:
    get:
      summary: Whether requests can be answered
      security: []
      responses:
        "200": {description: They can, content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
        "503": {$ref: "#/components/responses/Problem"}
  /v1/openapi.json:
    get:
      summary: This document
      responses:
        "200": {description: OpenAPI 3.1 in JSON, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters:
    get:
      summary: List clusters, by name in order
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/ClusterResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make a cluster
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
      responses:
        "201": {description: "It has been asked for: the operation says when it is there", content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Read a cluster
      responses:
        "200": {description: The cluster, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace all that is asked for of a cluster. What is left out has its default
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Change some fields of a cluster. What is left out stays, as in RFC 7396
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete a cluster
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/DeleteCluster"}}}
      responses:
        "202": {description: It is being deleted and gone when the operation is done, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users:
    get:
      summary: List users, by name in order
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/UserResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make a user
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UserInput"}}}}
      responses:
        "201": {description: "It has been made", content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Read a user
      responses:
        "200": {description: The user, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace all that is asked for of a user. What is left out has its default
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UserInput"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Change some fields of a user. What is left out stays, as in RFC 7396
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UserInput"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/UserInput"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete a user
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "200": {description: It is gone; this is how it was, content: {application/json: {schema: {$ref: "#/components/schemas/UserResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/acls:
    get:
      summary: List ACLs, by name in order
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/ACLResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make an ACL
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ACL"}}}}
      responses:
        "201": {description: "It has been made", content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/acls/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Read an ACL
      responses:
        "200": {description: The ACL, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace all that is asked for of an ACL. What is left out has its default
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ACL"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Change some fields of an ACL. What is left out stays, as in RFC 7396
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ACL"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/ACL"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete an ACL
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "200": {description: It is gone; this is how it was, content: {application/json: {schema: {$ref: "#/components/schemas/ACLResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/parameter-groups:
    get:
      summary: List parameter groups, by name in order
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/ParameterGroupResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make a parameter group
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}}}
      responses:
        "201": {description: "It has been made", content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/parameter-groups/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Read a parameter group
      responses:
        "200": {description: The parameter group, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace all that is asked for of a parameter group. What is left out has its default
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Change some fields of a parameter group. What is left out stays, as in RFC 7396
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/ParameterGroup"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete a parameter group
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "200": {description: It is gone; this is how it was, content: {application/json: {schema: {$ref: "#/components/schemas/ParameterGroupResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/snapshots:
    get:
      summary: List snapshots, by name in order
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/SnapshotResource"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make a snapshot
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}
      responses:
        "201": {description: "It has been asked for: the operation says when it is there", content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/snapshots/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Read a snapshot
      responses:
        "200": {description: The snapshot, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace all that is asked for of a snapshot. Only the tags of a snapshot can be changed. What is left out has its default
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Change some fields of a snapshot. Only the tags of a snapshot can be changed. What is left out stays, as in RFC 7396
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}, application/merge-patch+json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}
      responses:
        "200": {description: It has been changed; without operation when it was like that already, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete a snapshot
      parameters: [{$ref: "#/components/parameters/ifMatch"}]
      responses:
        "202": {description: It is being deleted and gone when the operation is done, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotResource"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/failover:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Ask for a planned hand-over of a shard to a replica
      requestBody: {required: false, content: {application/json: {schema: {$ref: "#/components/schemas/Failover"}}}}
      responses:
        "202": {description: It has been asked for, content: {application/json: {schema: {$ref: "#/components/schemas/Operation"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/import:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: How far a cluster's import from running servers is
      responses:
        "200": {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/start-import:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Have an empty cluster follow running servers, or go on with the same ones. Needs a token without a scope
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewImport"}}}}
      responses:
        "202": {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/switch-import:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Pause the sources' writes, compare, and open the cluster
      requestBody: {required: false, content: {application/json: {schema: {$ref: "#/components/schemas/SwitchImport"}}}}
      responses:
        "202": {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/cancel-import:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Drop the copy and open the cluster. Refused after the switch
      responses:
        "202": {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/check-source:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      summary: Ask whether a new cluster of this name could begin with some data. Nothing is made; 422 says why not
      requestBody: {required: false, content: {application/json: {schema: {$ref: "#/components/schemas/Source"}}}}
      responses:
        "200": {description: It is not refused, content: {application/json: {schema: {$ref: "#/components/schemas/SourceCheck"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters/{name}/changes:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Follow the committed changes of a cluster's data. Needs the role operate
      parameters:
        - {name: from, in: query, description: "now, oldest, a position to resume at, the number of an entry, or a time", schema: {type: string, default: now}}
        - {name: match, in: query, description: Patterns of keys, schema: {type: array, maxItems: 32, items: {type: string}}}
        - {name: db, in: query, description: Databases, schema: {type: array, maxItems: 32, items: {type: integer, minimum: 0}}}
        - {name: values, in: query, description: Add each key's value after the change, schema: {type: boolean}}
        - {name: snapshot, in: query, description: Begin with all that exists, schema: {type: boolean}}
        - {name: once, in: query, description: End at the end of the log, schema: {type: boolean}}
      responses:
        "200":
          description: One object a line
          content:
            application/x-ndjson:
              schema:
                anyOf:
                  - {type: object, required: [position], description: "A change, as `redoubt changes --json` prints it"}
                  - {$ref: "#/components/schemas/StreamNote"}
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
      summary: Read a host
      responses:
        "200": {description: The host, content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts/{name}/drain:
    parameters: [{$ref: "#/components/parameters/host"}]
    post:
      summary: Ask for all nodes to be moved away from a host
      responses:
        "200": {description: It has been asked for, content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts/{name}/undrain:
    parameters: [{$ref: "#/components/parameters/host"}]
    post:
      summary: Take back that all nodes are moved away
      responses:
        "200": {description: It has been taken back, content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live:
    get:
      summary: List clusters with their nodes as etcd has them now
      parameters: [{$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: A page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {type: array, items: {$ref: "#/components/schemas/LiveCluster"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Read the figures of a cluster's nodes over the last 15 minutes
      parameters: [{name: since, in: query, description: Only samples after this time in Unix milliseconds, schema: {type: integer}}]
      responses:
        "200": {description: The cluster, content: {application/json: {schema: {$ref: "#/components/schemas/LiveCluster"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live/{name}/storage:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Read a cluster's snapshots and segments, and how far back it can be restored
      responses:
        "200": {description: What was found, content: {application/json: {schema: {$ref: "#/components/schemas/LiveStorage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/live/{name}/keys:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      summary: Read slow logs and large and hot keys; names, arguments and clients need the role operate
      responses:
        "200": {description: What the nodes have found so far. They go on for 15 seconds, content: {application/json: {schema: {$ref: "#/components/schemas/LiveKeys"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/operations:
    get:
      summary: List operations, the newest first. Of those that have ended the newest 1,000 are kept
      parameters: [{$ref: "#/components/parameters/resource"}, {$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/Operation"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/operations/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: Read an operation
      responses:
        "200": {description: The operation, content: {application/json: {schema: {$ref: "#/components/schemas/Operation"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/events:
    get:
      summary: List events, the newest first. The newest 10,000 are kept
      parameters: [{$ref: "#/components/parameters/resource"}, {$ref: "#/components/parameters/after"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: One page, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/Event"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens:
    get:
      summary: List tokens. Needs the role admin
      responses:
        "200": {description: All tokens, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Page"}], properties: {items: {items: {$ref: "#/components/schemas/Token"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make a token. Needs the role admin
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewToken"}}}}
      responses:
        "201": {description: The token, which is shown this once, content: {application/json: {schema: {$ref: "#/components/schemas/CreatedToken"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens/self:
    get:
      summary: Read the token that this request has
      responses:
        "200": {description: The token, content: {application/json: {schema: {$ref: "#/components/schemas/Token"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    delete:
      summary: Revoke a token, which has no effect from then on. Needs the role admin
      responses:
        "204": {description: It is gone}
        default: {$ref: "#/components/responses/Problem"}
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: A token such as rdt_<id>_<secret>, or an ID token of OpenID Connect that the control plane trusts. It has a role, and may have a scope, beyond which the answer is 403. read may look at everything but tokens, operate change everything but tokens, admin all.
  parameters:
    name: {name: name, in: path, required: true, schema: {type: string}}
    host: {name: name, in: path, required: true, description: The host's id, schema: {type: string}}
    id: {name: id, in: path, required: true, schema: {type: string}}
    after: {name: after, in: query, description: "`next` of the page before", schema: {type: string}}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
    resource: {name: resource, in: query, description: "Only those of one resource, such as clusters/main", schema: {type: string}}
    ifMatch: {name: If-Match, in: header, description: "The version that it must be at, in quotes, as in ETag. Or give the field `version`", schema: {type: string}}
    idempotencyKey: {name: Idempotency-Key, in: header, description: "Of your making, for one creation. Sent again with the same key, body and token, it is answered as the first time instead of with 409", schema: {type: string, maxLength: 64}}
  responses:
    Problem:
      description: It was refused or did not work, as RFC 9457 has it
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
        next: {type: string, description: What to give as `after` for the next page; absent on the last}
    Resource:
      type: object
      properties:
        version: {type: integer, description: Counts the changes of spec from 1}
        spec: {type: object}
        status: {type: object, description: "What has become of it; absent until the reconciler has looked, and for users, ACLs and parameter groups in answers to changes"}
        created: {$ref: "#/components/schemas/Time"}
        updated: {$ref: "#/components/schemas/Time"}
        deleting: {$ref: "#/components/schemas/Deletion"}
        operation: {type: string, description: "Of the change that this answers, when it changed something"}
    ClusterResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/Cluster"}}}
    UserResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/User"}, status: {$ref: "#/components/schemas/UserStatus"}}}
    ACLResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/ACL"}, status: {$ref: "#/components/schemas/SetStatus"}}}
    ParameterGroupResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/ParameterGroup"}, status: {$ref: "#/components/schemas/SetStatus"}}}
    SnapshotResource: {allOf: [{$ref: "#/components/schemas/Resource"}], properties: {spec: {$ref: "#/components/schemas/Snapshot"}}}
    Deletion:
      type: object
      properties:
        requested: {$ref: "#/components/schemas/Time"}
        final_snapshot_name: {type: string}
        operation: {type: string}
    Time: {type: string, format: date-time}
    Name: {type: string, maxLength: 40, pattern: "^[a-z](-?[a-z0-9])*$"}
    Size: {type: string, description: "An amount of bytes such as 2GiB or 256mb, 1024-based", examples: [2GiB]}
    Tags: {type: object, maxProperties: 50, additionalProperties: {type: string, maxLength: 256}}
    Cluster:
      type: object
      required: [name, node_memory, acl_name]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        description: {type: string, maxLength: 255}
        engine_version: {type: string, description: "One that a host has; the newest that enough hosts for its nodes have, if left out. Cannot go back behind one that a node was given"}
        num_shards: {type: integer, const: 1, default: 1, description: Cluster mode does not exist yet}
        num_replicas_per_shard: {type: integer, minimum: 0, maximum: 5, default: 1}
        node_memory: {$ref: "#/components/schemas/Size"}
        port: {type: integer, minimum: 0, maximum: 65535, default: 0, description: "0: any that the hosts have free. Else 1024 or more"}
        acl_name: {type: string, description: "Name of an ACL; open-access lets everybody in without a password"}
        parameter_group_name: {type: string, default: default}
        tls_enabled: {type: boolean, default: true}
        cluster_mode: {type: string, const: disabled, default: disabled}
        snapshot_retention_limit: {type: integer, minimum: 0, maximum: 35, default: 0, description: "Days; 0: no snapshots by themselves"}
        snapshot_window: {type: string, description: "UTC, such as 05:00-09:00; 60 minutes at least. An hour of the night, if left out"}
        maintenance_window: {type: string, description: "UTC, such as sun:23:00-mon:01:30; 60 minutes at least. Kept, and nothing is done in it by itself. An hour of the night, if left out"}
        availability_zones: {type: array, maxItems: 16, items: {type: string}, description: "That nodes may be in; none: all that have hosts"}
        tags: {$ref: "#/components/schemas/Tags"}
        snapshot_name: {type: string, description: Snapshot that it begins with}
        snapshot_uris: {type: array, items: {type: string}, description: "RDB files that it begins with, such as s3://bucket/dump.rdb"}
        skip_unsupported: {type: boolean, description: "Leave out of those files what has no equivalent; an event lists it"}
        restore_from: {type: string, description: "Cluster whose data it begins with. Without kms_key_arn it is encrypted as that one is. The restore_ fields stay, if left out"}
        restore_at: {type: string, default: now, description: "Moment of that cluster, such as 2026-12-18T14:31:59Z or -10m. It is kept as a time in UTC"}
        restore_at_seq: {type: integer, minimum: 1, description: "In place of restore_at: the last entry of the log to take in"}
        kms_key_arn: {type: string, description: "Key that encrypts its log: the ARN of a key in AWS KMS, or file:PATH of a key file on every host and control plane. Can be given later and changed, not taken away. If left out it stays, and a new cluster gets the control plane's default"}
        encrypt_snapshots: {type: boolean, default: false, description: "Seal snapshots with that key too: they are no plain RDB files then. Stays, if left out together with kms_key_arn"}
        ca_generation: {type: integer, minimum: 0, default: 0, description: "Raise it to have the cluster's certificate authority replaced. Cannot go back. Stays, if left out"}
    Source:
      type: object
      description: The fields are a Cluster's
      properties:
        snapshot_uris: {type: array, items: {type: string}}
        restore_from: {type: string}
        restore_at: {type: string}
        restore_at_seq: {type: integer, minimum: 1}
    SourceCheck:
      type: object
      properties:
        missing: {type: array, items: {$ref: "#/components/schemas/FieldProblem"}, description: What would have to be made first}
    StreamNote:
      type: object
      properties:
        resume: {type: string, description: "The position up to which all was sent, for `from`"}
        end: {type: boolean, description: Set in the last line}
        error: {$ref: "#/components/schemas/Problem"}
    UserInput:
      type: object
      required: [name, access_string]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        access_string: {type: string, examples: ["on ~app:* +@read"], description: ACL rules of Redis 7 without passwords}
        authentication: {type: string, enum: [password, no-password-required], default: password}
        passwords: {type: array, maxItems: 2, writeOnly: true, items: {type: string, minLength: 16, maxLength: 128}, description: "Those it has from now on; left out, it keeps those it has. Only SHA-256 of them is kept"}
        tags: {$ref: "#/components/schemas/Tags"}
    User:
      type: object
      properties:
        name: {$ref: "#/components/schemas/Name"}
        access_string: {type: string}
        authentication: {type: string, enum: [password, no-password-required]}
        password_count: {type: integer}
        tags: {$ref: "#/components/schemas/Tags"}
    UserStatus:
      type: object
      properties:
        status: {type: string, enum: [active, modifying, unreadable], description: "unreadable while a node cannot read its access string; modifying until its last change was written for the nodes of all clusters that have it"}
        acl_names: {type: array, items: {type: string}, description: ACLs that it is in}
        unread: {type: array, items: {$ref: "#/components/schemas/UnreadRules"}}
    UnreadRules:
      type: object
      description: A node that cannot read a user's access string
      properties:
        cluster: {type: string}
        node: {type: string}
        reason: {type: string}
        kept: {type: boolean, description: "The user has its earlier rules there; else it cannot log in there"}
    SetStatus:
      type: object
      properties:
        status: {type: string, enum: [active, modifying], description: "modifying until its last change was written for the nodes of all clusters that have it"}
        clusters: {type: array, items: {type: string}, description: Clusters that have it}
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
        parameters: {type: object, additionalProperties: {type: string}, description: "Settings by their redis.conf names"}
        tags: {$ref: "#/components/schemas/Tags"}
    Snapshot:
      type: object
      required: [name, cluster_name]
      properties:
        name: {type: string}
        cluster_name: {$ref: "#/components/schemas/Name"}
        tags: {$ref: "#/components/schemas/Tags"}
    DeleteCluster:
      type: object
      properties:
        final_snapshot_name: {type: string, description: "Made before the cluster goes; none, if left out"}
    NewImport:
      type: object
      required: [sources]
      properties:
        sources: {type: array, minItems: 1, maxItems: 500, items: {type: string}, description: "redis://[user@]host[:port], or rediss:// for TLS; one server, or the primary of each shard"}
        password: {type: string, writeOnly: true, maxLength: 4096}
        ca_certificate: {type: string, maxLength: 16384, description: "PEM; the system's authorities, if left out"}
        client_certificate: {type: string, maxLength: 16384, description: PEM}
        client_key: {type: string, writeOnly: true, maxLength: 4096, description: PEM}
        skip_unsupported: {type: boolean, description: "Leave out what has no equivalent, such as modules' values"}
    SwitchImport:
      type: object
      properties:
        force: {type: boolean, description: "Open the cluster with what it has, and ask the sources nothing"}
        writers_stopped: {type: boolean, description: "You have stopped all writers, so nothing is paused. Needed where PSYNC or CLIENT PAUSE is barred"}
    Import:
      type: object
      properties:
        cluster: {type: string}
        sources: {type: array, items: {type: string}}
        skip_unsupported: {type: boolean}
        phase: {type: string, enum: [connecting, copying, following, copied, switching, opening, canceling, switched, canceled, failed]}
        problem: {type: string, description: "Why it has failed, or what holds it up"}
        switch_error: {type: string, description: Why the last switch was given up}
        keys: {type: integer}
        total_keys: {type: integer, description: Of the sources}
        skipped: {type: integer}
        bytes: {type: integer}
        bytes_per_second: {type: integer}
        lag_bytes: {type: integer, description: Of the sources' streams that are not committed yet}
        notes: {type: array, items: {type: string}, description: What was compared and what was left out}
        paused_until: {$ref: "#/components/schemas/Time"}
        started: {$ref: "#/components/schemas/Time"}
        updated: {$ref: "#/components/schemas/Time"}
    Failover:
      type: object
      properties:
        shard: {type: integer, minimum: 0, default: 0}
        to: {type: string, description: "Node that is to become the primary; any replica, if left out"}
    Host:
      type: object
      properties:
        id: {type: string}
        instance: {type: string, description: "The directory that its agent works in, by a name that it was given once"}
        az: {type: string}
        address: {type: string}
        memory: {$ref: "#/components/schemas/Size"}
        first_port: {type: integer}
        last_port: {type: integer}
        first_endpoint_port: {type: integer, description: "The first port that may lead to clusters on this host; absent while it holds no endpoints"}
        last_endpoint_port: {type: integer}
        engines: {type: array, items: {type: string}, description: "Versions it has a binary of, oldest first"}
        agent: {type: string, description: Version of the agent}
        started: {$ref: "#/components/schemas/Time"}
        draining: {type: boolean}
        etcd_user: {type: string, description: The name in the certificate that its agent shows to etcd}
        encryption_keys: {type: array, items: {type: string}, description: Keys with which its agent unwraps private keys}
    Operation:
      type: object
      properties:
        id: {type: string, description: Later ones have greater ids}
        kind: {type: string, enum: [create, update, delete, restore, snapshot, failover]}
        resource: {type: string, examples: [clusters/main]}
        version: {type: integer, description: "Of the resource, with this change"}
        state: {type: string, enum: [pending, running, done, failed]}
        arguments: {type: object, additionalProperties: {type: string}}
        progress: {$ref: "#/components/schemas/Progress"}
        by: {type: string, description: Who asked for it}
        idempotency_key: {type: string, description: What the request had in Idempotency-Key}
        started: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        error: {type: string, description: Why it failed}
    Progress:
      type: object
      properties:
        done: {type: integer, description: Steps}
        total: {type: integer, description: "0: not known"}
        text: {type: string}
    Event:
      type: object
      properties:
        id: {type: string, description: Later ones have greater ids}
        time: {$ref: "#/components/schemas/Time"}
        resource: {type: string, examples: [clusters/main]}
        type: {type: string, enum: [Normal, Warning]}
        reason: {type: string, description: "One word, for programs"}
        message: {type: string, description: For people}
    LiveCluster:
      type: object
      properties:
        name: {type: string}
        status: {type: string, description: "Absent: no control plane runs it"}
        reason: {type: string}
        description: {type: string}
        endpoint: {type: string}
        shards: {type: array, items: {$ref: "#/components/schemas/LiveShard"}}
        error: {type: string, description: "Why there are no shards"}
    LiveShard:
      type: object
      properties:
        shard: {type: integer}
        primary: {type: string, description: "Absent: nobody leads"}
        epoch: {type: integer}
        tail: {type: integer, description: "Last committed entry"}
        sealed: {type: integer, description: "Last entry that is in a segment"}
        sealed_at: {$ref: "#/components/schemas/Time"}
        nodes: {type: array, items: {$ref: "#/components/schemas/LiveNode"}}
    LiveNode:
      type: object
      properties:
        id: {type: string}
        zone: {type: string}
        address: {type: string}
        role: {type: string, description: "Primary, replica, loading, deposed or absent"}
        version: {type: string}
        started: {$ref: "#/components/schemas/Time"}
        snapshotting: {type: boolean}
        snapshot_error: {type: string}
        report: {$ref: "#/components/schemas/NodeReport"}
        error: {type: string, description: "Why there is no report"}
    LiveStorage:
      type: object
      properties:
        snapshots: {type: array, items: {$ref: "#/components/schemas/LiveSnapshot"}, description: "Newest first"}
        logs: {type: array, items: {$ref: "#/components/schemas/LiveLog"}}
        error: {type: string, description: "Why the rest is not whole"}
    LiveSnapshot:
      type: object
      properties:
        name: {type: string}
        time: {$ref: "#/components/schemas/Time", description: "That its data is of"}
        source: {type: string}
        keys: {type: integer}
        bytes: {type: integer}
        error: {type: string, description: "Why it cannot be used"}
    LiveLog:
      type: object
      description: The segments behind a shard's newest snapshot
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
        named: {type: boolean, description: "False: names, arguments and clients are left out"}
        nodes: {type: array, items: {$ref: "#/components/schemas/LiveNodeKeys"}}
    LiveNodeKeys:
      type: object
      properties:
        id: {type: string}
        keys: {$ref: "#/components/schemas/NodeKeys"}
        error: {type: string, description: "Why there are none"}
    NodeReport:
      type: object
      properties:
        applied: {type: integer, description: "Last committed entry that its data holds"}
        max_memory: {type: integer}
        head_limit: {type: integer}
        busy: {type: boolean, description: "A command keeps it from taking samples"}
        troubles: {type: array, items: {type: string}}
        terms: {type: array, items: {$ref: "#/components/schemas/NodeTerm"}, description: "The last that this process has led, oldest first"}
        samples: {type: array, items: {$ref: "#/components/schemas/NodeSample"}, description: "Oldest first"}
        keys: {$ref: "#/components/schemas/NodeKeys", description: "Never set here: see /v1/live/{name}/keys"}
    NodeTerm:
      type: object
      properties:
        epoch: {type: integer}
        began: {$ref: "#/components/schemas/Time"}
    NodeSample:
      type: object
      description: Two seconds of a node. Rates are per second; durations are in seconds, and absent when there was nothing to time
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
        lag: {type: integer, description: "Entries that a replica has heard of and not applied"}
        head_bytes: {type: integer}
        data_bytes: {type: integer}
        keys: {type: integer}
        clients: {type: integer}
    NodeKeys:
      type: object
      properties:
        slow: {type: array, items: {$ref: "#/components/schemas/NodeSlow"}, description: "Newest first"}
        slower_than: {type: number, description: "Seconds; negative: nothing is logged"}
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
        ended: {$ref: "#/components/schemas/Time", description: "Absent: it is under way"}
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
        expires: {$ref: "#/components/schemas/Time"}
        clusters: {$ref: "#/components/schemas/Scope"}
    NewToken:
      type: object
      required: [role]
      properties:
        description: {type: string, maxLength: 255}
        role: {$ref: "#/components/schemas/Role"}
        expires: {$ref: "#/components/schemas/Time", description: "In 90 days, if left out"}
        never_expires: {type: boolean, default: false, description: Valid until it is revoked}
        clusters: {$ref: "#/components/schemas/Scope"}
    Scope: {type: array, minItems: 1, maxItems: 100, items: {type: string}, examples: [[shop, "shop-*"]], description: "Clusters that a token is for, and the names of users, ACLs and parameter groups that it may change; absent: all. Not with the role admin"}
    CreatedToken:
      allOf: [{$ref: "#/components/schemas/Token"}]
      properties:
        token: {type: string, description: The token itself}
    Role: {type: string, enum: [read, operate, admin]}
    Problem:
      type: object
      properties:
        type: {type: string, examples: [/problems/invalid]}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        instance: {type: string, description: "The request, as the server's log and X-Request-Id have it"}
        errors: {type: array, items: {$ref: "#/components/schemas/FieldProblem"}}
        version: {type: integer, description: "That the resource has now, of /problems/version"}
        operation: {type: string, description: "That has to end first, of /problems/deleting"}
    FieldProblem:
      type: object
      properties:
        path: {type: string, examples: ["user_names[1]"]}
        message: {type: string}
