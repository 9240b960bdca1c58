package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// importAwayFor is how long the control plane may be away while an import is waited for.
const importAwayFor = 5 * time.Minute

// StartImport has an empty cluster follow running servers. With the same sources as before it goes
// on, with the login that is given now.
func (r *Clusters) StartImport(ctx context.Context, name string, in wire.NewImport) (*wire.Import, error) {
	return r.ofImport(ctx, http.MethodPost, name, "start-import", in)
}

// Import reads how far a cluster's import is.
func (r *Clusters) Import(ctx context.Context, name string) (*wire.Import, error) {
	return r.ofImport(ctx, http.MethodGet, name, "import", nil)
}

// SwitchImport asks for the sources' writes to be paused and the cluster to be opened.
func (r *Clusters) SwitchImport(ctx context.Context, name string, s wire.SwitchImport) (*wire.Import, error) {
	return r.ofImport(ctx, http.MethodPost, name, "switch-import", s)
}

// CancelImport asks for the copy to be dropped. It is refused once the import is switched.
func (r *Clusters) CancelImport(ctx context.Context, name string) (*wire.Import, error) {
	return r.ofImport(ctx, http.MethodPost, name, "cancel-import", nil)
}

func (r *Clusters) ofImport(ctx context.Context, method, name, verb string, body any) (*wire.Import, error) {
	now := new(wire.Import)
	if err := r.c.do(ctx, call{method: method, path: []string{r.kind, name, verb}, body: body, idempotent: true}, now); err != nil {
		return nil, err
	}
	return now, nil
}

// ImportError: an import will not come to the phase that was waited for.
type ImportError struct{ Import wire.Import }

func (e *ImportError) Error() string {
	switch i := &e.Import; {
	case i.Phase == wire.ImportFailed:
		return fmt.Sprintf("the import of cluster %s failed: %s", i.Cluster, printable.Line(i.Problem))
	case i.SwitchError != "":
		return fmt.Sprintf("cluster %s was not switched, and its import continues: %s", i.Cluster, printable.Line(i.SwitchError))
	default:
		return fmt.Sprintf("the import of cluster %s is %s", i.Cluster, i)
	}
}

// WaitImport waits until an import is at least copying, ready for the switch, switched or canceled, also
// while control planes change. tell, which may be nil, hears of each look. What was seen last is
// returned with an error too; nil if nothing was.
func (r *Clusters) WaitImport(ctx context.Context, name string, want wire.ImportPhase, tell func(*wire.Import)) (last *wire.Import, _ error) {
	began, heard := time.Now(), time.Now()
	for {
		now, err := r.Import(ctx, name)
		if err == nil {
			if last, heard = now, time.Now(); tell != nil {
				tell(now)
			}
			if over, err := reached(now, want); over {
				return now, err
			}
		} else if e, ok := errors.AsType[*Error](err); ok && e.Status < http.StatusInternalServerError || time.Since(heard) > importAwayFor {
			return last, err
		}
		// Applications wait during a switch, so the first looks are close together.
		if err := r.c.pause(ctx, min(firstPoll/2+time.Since(began)/20, maxPoll)); err != nil {
			return last, fmt.Errorf("stopped waiting for the import of cluster %s, which continues: %w", name, err)
		}
	}
}

func reached(i *wire.Import, want wire.ImportPhase) (over bool, _ error) {
	switch {
	case i.Phase == want && i.Problem == "",
		i.Ready() && (want == wire.ImportCopying || want == wire.ImportFollowing),
		i.Phase == wire.ImportSwitched && want != wire.ImportCanceled:
		return true, nil
	case i.Phase.Ended(), want == wire.ImportSwitched && i.Phase != wire.ImportSwitching && i.Phase != wire.ImportOpening:
		return true, &ImportError{*i}
	}
	return false, nil
}
