package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/wire"
)

// saveTimeout is how long the response to a change waits for object storage.
const saveTimeout = 5 * time.Second

const notDurable = "the change is in effect but not yet durable: the bucket does not have it, so a recovery from a lost etcd would undo it. " +
	"The control plane keeps trying; its log has the cause"

// checkState refuses a request while etcd is not to be trusted. That precedes authentication, because etcd may have
// revoked tokens, or none at all.
func (a *API) checkState(ctx context.Context) error {
	if a.state == nil {
		return nil
	}
	err := a.state.Check(ctx)
	if errors.Is(err, controlstate.ErrHalted) {
		return &refusal{status: http.StatusServiceUnavailable, kind: wire.ProblemHalted, title: "Recovery required", detail: err.Error()}
	}
	return err
}

// saveState makes a successful request's change durable, or adds a warning to its response.
func (a *API) saveState(r *request) {
	if a.state == nil || r.dryRun || r.Method == http.MethodGet || r.Method == http.MethodHead {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), saveTimeout)
	defer cancel()
	if err := a.state.Save(ctx); err != nil {
		a.log.Warn("a change is not yet durable", "request", r.id, "err", err)
		r.warn(notDurable)
	}
}
