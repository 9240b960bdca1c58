// Package servers tests `redoubt server` with real processes on 127.0.0.1. Package release tests it under systemd.
package servers
