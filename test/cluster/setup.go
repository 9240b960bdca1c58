package cluster

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// An OptOut names parts of an installed cluster that a test does without.
type OptOut uint8

const (
	NoLogin      OptOut = 1 << iota // the default user is on, and has no password
	NoTLS                           // Node.Addr and the relay's port are plain
	NoEncryption                    // there is no master key, unless the test passes its own
	NoRelay                         // Cluster.Endpoints are the nodes' own ports
	NoMaxMemory

	// Plain lets any client connect to a node without settings.
	Plain = NoLogin | NoTLS | NoRelay
	// Bare leaves a node with its own defaults, as the first release and tests of those settings need.
	Bare = Plain | NoEncryption | NoMaxMemory
)

// The login of applications. Its user may do everything.
const (
	Username = "app"
	Password = "a secret"
)

// maxMemory is more than a test stores, unless it sets its own limit.
const maxMemory = "1gb"

// masterKey is the same for all targets, so that one can recover or copy the data of another.
var masterKey = strings.Repeat("0123456789abcdef", 4)

// Setup is what a target has of an installed cluster. The zero value is Bare.
type Setup struct {
	TLS *testenv.TLS // of the nodes and the relay; nil: NoTLS
	Key string       // as for --encryption-key; "": NoEncryption

	aclFile        string
	relay, limited bool
	mutual         bool // the nodes require client certificates
}

func newSetup(t testenv.TB, optOuts []OptOut) Setup {
	t.Helper()
	var without OptOut
	for _, o := range optOuts {
		without |= o
	}
	write := func(name, text string) string {
		path := filepath.Join(t.TempDir(), name)
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	s := Setup{relay: without&NoRelay == 0, limited: without&NoMaxMemory == 0}
	if without&NoLogin == 0 {
		s.aclFile = write("users.acl", fmt.Sprintf("user default off\nuser %s on ~* &* +@all #%x\n", Username, sha256.Sum256([]byte(Password))))
	}
	if without&NoTLS == 0 {
		s.TLS = testenv.NewTLS(t)
	}
	if without&NoEncryption == 0 {
		s.Key = "file:" + write("master.key", masterKey)
	}
	return s
}

// nodeFlags lack those for TLS, which depend on the node's ports.
func (s Setup) nodeFlags() (flags []string) {
	if s.aclFile != "" {
		flags = append(flags, "--aclfile", s.aclFile)
	}
	if s.limited {
		flags = append(flags, "--maxmemory", maxMemory)
	}
	return flags
}

func (s Setup) env() []string {
	if s.Key == "" {
		return nil
	}
	return []string{"REDOUBT_ENCRYPTION_KEY=" + s.Key}
}

// AsClient adds the login and TLS to the arguments of a command that connects to a node. The flags are redis-cli's too.
func (s Setup) AsClient(args ...string) []string {
	if s.aclFile != "" {
		args = append(args, "--user", Username, "--pass", Password)
	}
	if s.TLS != nil {
		args = append(args, "--tls", "--cacert", s.TLS.CAFile)
	}
	return args
}
