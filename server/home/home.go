// Package home is the directory of a server. Only the holder of its lock writes to it; commands read it to find the
// installation and to log in.
//
//	server.json    State
//	secrets.json   Secrets
//	master.key     the master key, unless that is in KMS
//	aws-credentials  the bucket's access key, for the children; or google-credentials, or azure-credentials
//	token          this machine's admin token for the API
//	ca.pem         the CA of the API, and of etcd and its clients
//	tls/           this machine's certificates, each with its key; the CA of raft and of the servers' own port
//	etcd/          the data of the etcd member; may be a mount point, which then also holds etcd.aside-*
//	etcd.aside-*/  earlier data: from before a recovery, of an old copy, or of a replaced member
//	etcd-members   the voters' client URLs
//	agent/         the agent's directory
//	engines/       the programs of nodes, by version
//	run/           the children's process IDs; the mark of MarkOriginal
//	tmp/           snapshots that are being built
package home

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
	"github.com/redoubtdb/redoubt/internal/sys/flock"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/server/roster"
)

const (
	// Default is the directory of the systemd unit.
	Default Dir = "/var/lib/redoubt-server"
	// Env is the environment variable that names another directory.
	Env = "REDOUBT_SERVER_DIR"

	format = 1
)

// Entries of the directory.
const (
	MasterKey = "master.key"
	Token     = "token"
	StoreCA   = "store-ca.pem"
	Etcd      = "etcd"
	Members   = "etcd-members"
	Agent     = "agent"
	Engines   = "engines"
	Run       = "run"
	Temp      = "tmp"

	stateFile   = "server.json"
	secretsFile = "secrets.json"
	tlsDir      = "tls"
)

var (
	// ErrNotSetUp means that the machine is not part of an installation.
	ErrNotSetUp = roster.Refusal("this machine is not a server: run `redoubt server --init` or `redoubt server --join` first")
	// ErrRunning means that a server holds the directory's lock.
	ErrRunning = errors.New("another `redoubt server` is running")
)

// Dir is the path of a server's directory.
type Dir string

// Find returns the directory of this machine's server, which need not exist.
func Find() Dir { return cmp.Or(Dir(os.Getenv(Env)), Default) }

// Path returns the path of an entry.
func (d Dir) Path(names ...string) string { return filepath.Join(string(d), filepath.Join(names...)) }

// Write replaces a file durably. Only its owner can read it.
func (d Dir) Write(name string, data []byte) error {
	return atomicfile.Write(d.Path(name), data, 0o600)
}

// Lock creates the directory, and locks it until the file is closed.
func (d Dir) Lock() (*os.File, error) {
	for _, name := range []string{tlsDir, Agent, Engines, Run, Temp} {
		if err := os.MkdirAll(d.Path(name), 0o700); errors.Is(err, fs.ErrPermission) {
			return nil, roster.Refusef("%v: run this command as root, or choose another --dir", err)
		} else if err != nil {
			return nil, err
		}
	}
	f, err := flock.Try(d.Path("lock"))
	if errors.Is(err, flock.ErrHeld) {
		return nil, fmt.Errorf("%w in %s", ErrRunning, d)
	}
	return f, err
}

// Settings are the options of one machine that can change at a restart.
type Settings struct {
	APIPort          int           `json:"api_port,omitempty"`
	Ports            string        `json:"ports,omitempty"`
	Memory           bytesize.Size `json:"memory,omitempty"`
	EtcdQuota        bytesize.Size `json:"etcd_quota,omitempty"`
	MetricsListen    string        `json:"metrics_listen,omitempty"`
	MetricsTokenFile string        `json:"metrics_token_file,omitempty"`
	AgentConfig      string        `json:"agent_config,omitempty"`
	ControlConfig    string        `json:"control_config,omitempty"`
}

// State is what a server remembers, apart from secrets.
type State struct {
	Format   int            `json:"format"`
	Self     roster.Machine `json:"self"`
	Settings Settings       `json:"settings"`
	Shared   Shared         `json:"shared"`
	View     roster.View    `json:"view"`                // the last one read
	MemberID uint64         `json:"member_id,omitempty"` // whose data is in Etcd
	// Relay is the version and the etcd generation that the running relay was started for.
	Relay string `json:"relay,omitempty"`
	// Nodes tells which nodes need a restart.
	Nodes NodeSettings `json:"nodes,omitzero"`
	// StoreChecked is set once the service has reached the bucket. It may lack the credentials of the shell that set it up.
	StoreChecked bool `json:"store_checked,omitempty"`
	// Moved is set until the roster and the nodes have the address that the operator has given.
	Moved   bool `json:"moved,omitempty"`
	Removed bool `json:"removed,omitempty"`
}

// Joined reports whether the setup has finished.
func (s State) Joined() bool { return s.View.Generation > 0 }

// APIURL is the address of this machine's control plane.
func (s State) APIURL() string { return "https://" + s.Self.At(s.Settings.APIPort) }

// SharedAPIURL is the API's address for other machines. Without a shared address, it is APIURL.
func (s State) SharedAPIURL() string {
	return "https://" + net.JoinHostPort(cmp.Or(s.Shared.EndpointAddress, s.Self.Address), strconv.Itoa(s.Settings.APIPort))
}

// Load returns the state. With ErrNotSetUp, it returns what an unfinished setup or a removal has left.
func (d Dir) Load() (s State, err error) {
	switch err := d.readJSON(stateFile, &s); {
	case errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, fs.ErrPermission):
		return s, fmt.Errorf("%w: run this command as root to use this machine's server", err)
	case err != nil:
		return s, err
	case s.Format > format:
		return s, roster.Refusef("%s was written by a newer version of Redoubt", d.Path(stateFile))
	}
	if !s.Joined() {
		return s, ErrNotSetUp
	}
	return s, nil
}

// IsServer reports whether the directory belongs to a server, as far as this user can tell.
func (d Dir) IsServer() bool {
	_, err := d.Load()
	return !errors.Is(err, ErrNotSetUp)
}

// Save replaces the state.
func (d Dir) Save(s State) error {
	s.Format = format
	return d.writeJSON(stateFile, s)
}

// APIToken returns this machine's admin token.
func (d Dir) APIToken() (string, error) {
	b, err := os.ReadFile(d.Path(Token))
	if errors.Is(err, fs.ErrNotExist) {
		return "", errors.New("this server has no login for the control plane yet: `redoubt server ls` shows what it is waiting for")
	}
	return strings.TrimSpace(string(b)), err
}

// Retire deletes the data and secrets of a machine that was removed. It can then join again, as a new one.
func (d Dir) Retire() error {
	err := d.eraseOldEtcds() // first, because it takes longest, and a crash after Save ends the removal
	if unsaved := d.Save(State{Removed: true}); unsaved != nil {
		return errors.Join(err, unsaved)
	}
	for _, name := range []string{secretsFile, credentialsFile, googleKeyFile, azureKeyFile, MasterKey, Token, tlsDir, EtcdMember, Members, Agent, Engines, Temp} {
		err = errors.Join(err, erase(d.Path(name)))
	}
	return err
}

func (d Dir) readJSON(name string, v any) error {
	b, err := os.ReadFile(d.Path(name))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%s is damaged: %w", d.Path(name), err)
	}
	return nil
}

func (d Dir) writeJSON(name string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return d.writeChanged(name, append(b, '\n'))
}

func (d Dir) writeChanged(name string, b []byte) error {
	if old, err := os.ReadFile(d.Path(name)); err == nil && bytes.Equal(old, b) {
		return nil // see IsOriginal
	}
	return d.Write(name, b)
}

// RejoinAdvice takes the server's directory.
const RejoinAdvice = "stop it and its nodes, move %s away, and join again"
