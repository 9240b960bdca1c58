package setup

import (
	"errors"
	"net"
	"os"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

func TestCheckListeners(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	host, port, _ := net.SplitHostPort(ln.Addr().String())
	api, metrics := listener{"api-port", host, port}, listener{"metrics-listen", host, port}
	for name, c := range map[string]struct {
		held, next []listener
		ok         bool
	}{
		"unchanged":            {[]listener{api}, []listener{api}, true},
		"freed by the restart": {[]listener{api}, []listener{metrics}, true},
		"another program's":    {nil, []listener{api}, false},
		"needed twice":         {[]listener{api}, []listener{api, metrics}, false},
	} {
		if err := checkListeners(c.held, c.next); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCheckQuota(t *testing.T) {
	dir := home.Dir(t.TempDir())
	if err := errors.Join(os.MkdirAll(dir.Path(home.EtcdMember, "snap"), 0o700), dir.Write(home.EtcdMember+"/snap/db", make([]byte, 100))); err != nil {
		t.Fatal(err)
	}
	small, large := home.Settings{EtcdQuota: 50}, home.Settings{EtcdQuota: 200}
	if checkQuota(dir, large, small) == nil {
		t.Error("a quota below the database's size was accepted")
	}
	if err := errors.Join(checkQuota(dir, small, large), checkQuota(dir, small, small)); err != nil {
		t.Error(err)
	}
}

func TestCheckStays(t *testing.T) {
	was := roster.Machine{Address: "127.0.0.1", EtcdPort: 1}
	for _, next := range []roster.Machine{was, {Address: "127.0.0.2", EtcdPort: 1}, {Address: "127.0.0.1", EtcdPort: 5}} {
		if err := checkStays(was, next); (err == nil) != (next == was) {
			t.Errorf("%+v: %v", next, err)
		}
	}
}

func TestCheckMemory(t *testing.T) {
	const gib = 1 << 30
	nodes := []fleet.Assignment{{Memory: 2 * gib}, {Memory: 2 * gib}}
	for name, c := range map[string]struct {
		was, next bytesize.Size
		nodes     []fleet.Assignment
		ok        bool
	}{
		"default":           {0, 0, nodes, true},
		"already too small": {gib, gib, nodes, true},
		"increase":          {gib, 2 * gib, nodes, true},
		"just enough":       {8 * gib, 4 * gib, nodes, true},
		"too small":         {0, 3 * gib, nodes, false},
		"no unit":           {gib, 2, nil, false},
	} {
		if err := checkMemory(c.was, c.next, c.nodes); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCheckFiles(t *testing.T) {
	saved := home.Settings{AgentConfig: t.TempDir() + "/missing"}
	if checkFiles(overlaySettings(saved, home.Settings{})) == nil {
		t.Error("a missing file was accepted")
	}
	if err := checkFiles(overlaySettings(saved, home.Settings{AgentConfig: NoFile})); err != nil {
		t.Error(err)
	}
}
