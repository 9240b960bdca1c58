package importer

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// loadValkeyLibrary loads a library that uses Valkey's names, both while it loads and when it is called.
func (p *peer) loadValkeyLibrary(name string) {
	p.run([]string{"FUNCTION", "LOAD", fmt.Sprintf(`#!lua name=%[1]s
		server.register_function('%[1]s_add', function(keys, args) return server.call('INCRBY', keys[1], args[1]) end)
		server.register_function{function_name = '%[1]s_get', flags = {'no-writes'}, callback = function(keys)
			return {server.pcall('GET', keys[1]), server.sha1hex(''), type(server.SERVER_NAME), type(server.VALKEY_VERSION_NUM)}
		end}`, name)})
}

// valkeyAnswers calls a library of loadValkeyLibrary. It changes the key that has the library's name.
func (p *peer) valkeyAnswers(name string) string {
	p.t.Helper()
	return p.do(fmt.Sprintf("FCALL %[1]s_add 1 %[1]s 2; FCALL_RO %[1]s_get 1 %[1]s", name))
}

func TestLibrariesWithValkeyNames(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	s := newSite(t)
	same := func(t *testing.T, to, from *peer, name string) {
		t.Helper()
		if got, want := to.valkeyAnswers(name), from.valkeyAnswers(name); got != want {
			t.Errorf("library %s: %q, want %q", name, got, want)
		}
	}

	t.Run("file", func(t *testing.T) {
		valkey := testenv.Valkey9.Start(t)
		from := &peer{Server{Address: valkey.Addr}, t, valkey.Process()}
		from.loadValkeyLibrary("saved")
		from.do("FCALL saved_add 1 saved 40; SAVE")
		out, code, err := testenv.Run(t.Context(), s.target(t, "file").Command("snapshot", "import", filepath.Join(valkey.Dir(), "dump.rdb")))
		if err != nil || code != 0 {
			t.Fatalf("exit code %d, %v:\n%s", code, err, out)
		}
		to := s.node(t, "file", "a", "--lease-ttl", "1m")
		to.await("DEL nothing", "0")
		same(t, to, from, "saved")
	})

	t.Run("live", func(t *testing.T) {
		to, from := s.cluster(t), startSource(t, testenv.Valkey9)
		from.loadValkeyLibrary("copied")
		r := begin(t, config(to, from)).reach(PhaseFollowing)
		from.loadValkeyLibrary("streamed")
		from.do("FCALL copied_add 1 copied 40; FCALL streamed_add 1 streamed 50")
		r.switched()
		from.do(releaseSource)
		same(t, to, from, "copied")
		same(t, to, from, "streamed")
	})
}
