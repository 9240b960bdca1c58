// Package api serves the control plane over HTTP: JSON in and out, bearer tokens,
// TLS only. The document openapi.yaml describes it, and is served at
// /v1/openapi.json; a test compares it with the routes and types here.
//
// Each request passes through these stages in order: a request ID and a log line, a concurrency limit, the
// check of the token and its role, the handler, which enforces the token's scope (scope.go), and the audit
// log (audit.go). Only /healthz, /writable and the console's static files are served without a token.
//
// Handlers decode strictly (decode.go), and respond with the types of package wire. Errors follow RFC 9457,
// and all come from problemOf. Handlers write changes to package store, where the reconciler picks them up,
// possibly in another process: any number of processes can serve the same API.
//
// Users' passwords are hashed as soon as they are read. They never appear in logs, responses or etcd.
package api
