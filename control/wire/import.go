package wire

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// NewImport asks for an empty cluster to follow running servers of Redis or Valkey.
type NewImport struct {
	// Sources are redis://[user@]host[:port], or rediss:// for TLS: one server, any node of a Redis Cluster, or the primary of each shard.
	Sources  []string `json:"sources"`
	Password Secret   `json:"password,omitempty"`
	// CACertificate is what the sources' certificates are checked against, PEM; "": the system's authorities.
	CACertificate string `json:"ca_certificate,omitempty"`
	// ClientCertificate and ClientKey are shown to sources that ask for them, PEM.
	ClientCertificate string `json:"client_certificate,omitempty"`
	ClientKey         Secret `json:"client_key,omitempty"`
	SkipUnsupported   bool   `json:"skip_unsupported,omitempty"`
	// SkipUnsupportedIndexes is SkipUnsupported for search indexes only.
	SkipUnsupportedIndexes bool `json:"skip_unsupported_indexes,omitempty"`
}

// SwitchImport is the body of a switch; it may be left out.
type SwitchImport struct {
	// Force opens the cluster with what it has, and asks the sources nothing: for sources that are gone.
	Force bool `json:"force,omitempty"`
	// WritersStopped is the caller's word that nobody writes, so nothing is paused: for sources that bar
	// PSYNC or CLIENT PAUSE.
	WritersStopped bool `json:"writers_stopped,omitempty"`
}

// ImportPhase is how far an import is.
type ImportPhase string

// Phases of an import.
const (
	ImportConnecting ImportPhase = "connecting"
	ImportCopying    ImportPhase = "copying"
	ImportFollowing  ImportPhase = "following" // the copy is whole: it can be switched
	ImportCopied     ImportPhase = "copied"    // in its place where PSYNC is barred: later writes come over at the switch
	ImportSwitching  ImportPhase = "switching"
	ImportOpening    ImportPhase = "opening" // by force
	ImportCanceling  ImportPhase = "canceling"
	ImportSwitched   ImportPhase = "switched" // the cluster takes writes
	ImportCanceled   ImportPhase = "canceled" // the copy was dropped
	ImportFailed     ImportPhase = "failed"   // until it is started again, canceled or switched by force
)

// Whole reports whether the copy is made and waits for the switch.
func (p ImportPhase) Whole() bool { return p == ImportFollowing || p == ImportCopied }

// Ended reports whether nothing more happens unless somebody asks for it.
func (p ImportPhase) Ended() bool {
	return p == ImportSwitched || p == ImportCanceled || p == ImportFailed
}

// Import is a cluster's import as it is shown. It holds no secret.
type Import struct {
	Cluster         string      `json:"cluster"`
	Sources         []string    `json:"sources"`
	SkipUnsupported bool        `json:"skip_unsupported"`
	Phase           ImportPhase `json:"phase"`
	// SkipUnsupportedIndexes is SkipUnsupported for search indexes only.
	SkipUnsupportedIndexes bool `json:"skip_unsupported_indexes,omitempty"`
	// Problem is why it has failed, or what holds it up.
	Problem string `json:"problem,omitempty"`
	// SwitchError is why the last switch was given up. The import goes on.
	SwitchError    string `json:"switch_error,omitempty"`
	Keys           int64  `json:"keys"`
	TotalKeys      int64  `json:"total_keys"`
	Skipped        int64  `json:"skipped"`
	Bytes          int64  `json:"bytes"`
	BytesPerSecond int64  `json:"bytes_per_second"`
	LagBytes       int64  `json:"lag_bytes"`
	// Notes say what was compared and what was left out, once it is switched. Once it is canceled, they say what became of the data.
	Notes []string `json:"notes,omitempty"`
	// PausedUntil is when the sources take writes again.
	PausedUntil time.Time `json:"paused_until,omitzero"`
	Started     time.Time `json:"started"`
	Updated     time.Time `json:"updated"`
	// Direct is set if this import is over, and the cluster has a later one that the control plane does not run.
	Direct DirectImport `json:"direct_import,omitempty"`
}

// DirectImport is the state of an import that `redoubt import` runs by itself. The empty value means that no primary
// reports one.
type DirectImport string

// The states of a direct import. In both, the cluster rejects writes.
const (
	DirectImportRunning DirectImport = "running"
	DirectImportStalled DirectImport = "stalled" // no importer is connected
)

// Describe says what the state means, and what to do. It is empty for the empty state.
func (d DirectImport) Describe(cluster string) (what, next string) {
	// Canceling may delete the only copy of the data, so the advice also offers --end.
	cancel := "run `redoubt import --cluster " + cluster + " --cancel` on a server, or with --etcd, to delete the copied data" +
		"; if the source is lost, run that with --end instead of --cancel, which keeps a complete copy and accepts writes"
	switch d {
	case "":
		return "", ""
	case DirectImportStalled:
		return "an import that was started without --background is unfinished and has no importer, so the cluster rejects writes",
			"repeat the command that began it, or " + cancel
	}
	return "an import that was started without --background is running, so the cluster rejects writes",
		"see the output of that command; repeat it with --switch to finish, or " + cancel
}

// Ready reports whether a switch can be asked for.
func (i *Import) Ready() bool { return i.Phase.Whole() && i.Problem == "" }

// String is how far it is, in one line for people.
func (i *Import) String() string {
	text, rate := string(i.Phase), bytesize.Size(i.BytesPerSecond).Human()
	switch i.Phase {
	case ImportCopying:
		text += fmt.Sprintf(", %d of %d keys, %s/s", i.Keys, i.TotalKeys, rate)
	case ImportFollowing:
		lag := bytesize.Size(i.LagBytes).Human() + " behind"
		if i.Problem != "" { // the source may have had writes since it last answered
			lag = "lag unknown"
		}
		text += fmt.Sprintf(", %d keys, %s/s, %s", i.Keys, rate, lag)
	case ImportCopied, ImportSwitched:
		text += fmt.Sprintf(", %d keys", i.Keys)
	}
	if i.Skipped > 0 {
		text += fmt.Sprintf(", %d skipped", i.Skipped)
	}
	if i.Problem != "" {
		text += ": " + i.Problem
	}
	return printable.Line(text)
}
