// Package peer is the protocol between servers: JSON over HTTPS, which works without etcd.
//
// A joining machine verifies the server by the CA hash in its token, and authenticates with the token's secret. Every
// other request needs the peer certificate of a machine that is still in the roster.
package peer

import (
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// Route is a request with the types of its body and response.
type Route[In, Out any] string

// None is an empty body.
type None struct{}

// The routes.
const (
	Join      Route[JoinRequest, Welcome] = "/v1/join"
	Status    Route[None, roster.Status]  = "/v1/status"
	OldDisks  Route[None, []rescue.Disk]  = "/v1/old-disks"
	Restart   Route[None, None]           = "/v1/restart"
	Renew     Route[None, time.Time]      = "/v1/renew"      // returns the new expiry
	ResetEtcd Route[bool, None]           = "/v1/reset-etcd" // takes whether to force it

	Revision Route[None, home.Secrets]   = "/v1/revision"
	CatchUp  Route[roster.Machine, None] = "/v1/catch-up" // takes a machine with a newer revision
	Amend    Route[Amendment, None]      = "/v1/amend"
	Audit    Route[audit.Event, None]    = "/v1/audit"

	TryOwnCredentials Route[None, None] = "/v1/try-own-credentials"
)

const (
	// targetHeader has the ID of the machine that a request is for. Another one may have its address by now.
	targetHeader = "Redoubt-Server"
	maxRequest   = 1 << 20
)

// JoinRequest asks for a place in the roster.
type JoinRequest struct {
	Secret  string         `json:"secret"`
	Machine roster.Machine `json:"machine"`
	Version string         `json:"version"`
}

// Welcome has everything that a new machine needs.
type Welcome struct {
	Shared  home.Shared  `json:"shared"`
	Secrets home.Secrets `json:"secrets"`
	View    roster.View  `json:"view"`
}

// Amendment asks for a new revision.
type Amendment struct {
	Next    home.Secrets `json:"next"`              // with the number of the revision that it changes
	Regions []string     `json:"regions,omitempty"` // mirror stores whose installations must hold Next's master key
	Event   audit.Event  `json:"event"`
}

// ErrUnknownRoute means that the server runs a version without that route.
var ErrUnknownRoute = errors.New("it runs an earlier version")

// NotListedError means that a linearizable read of an etcd generation did not find the caller in the roster.
type NotListedError struct{ roster.Absence }

func (*NotListedError) Error() string { return "this machine is not in the list of servers" }

// failure is the body of an error response.
type failure struct {
	Message string         `json:"message"`
	Refused bool           `json:"refused,omitempty"`
	Absence roster.Absence `json:"absence,omitzero"`
}

func (f failure) err() error {
	switch {
	case f.Absence.Generation > 0:
		return &NotListedError{f.Absence}
	case f.Refused:
		return roster.Refusal(f.Message)
	}
	return errors.New(f.Message)
}
