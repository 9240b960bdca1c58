package agent

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

func TestOlderEngineGetsOnlyItsSettings(t *testing.T) {
	const script = "#!/bin/sh\nif [ $1 = version ]; then echo '{\"level\": %d}'; else echo '  --lease-ttl duration  --databases int'; fi\n"
	h := &host{version: "v2.0.0", engines: Engines{Dir: t.TempDir()}, log: slog.New(slog.DiscardHandler), site: site{Flags: map[string]any{"lease-ttl": "9s", "segment-age": "1s"}}}
	parameters := map[string]string{"databases": "4", "io-threads": "2"}
	for _, c := range []struct {
		engine string
		reads  int
		all    bool
	}{{"v1.0.0", level.Automatic, false}, {"v0.1.0", level.First, true}, {"v2.0.0", level.Newest, true}} {
		program := filepath.Join(h.engines.Dir, c.engine)
		must(t, os.WriteFile(program, fmt.Appendf(nil, script, c.reads), 0o700))
		testenv.Eventually(t, testenv.Patience, "the new file not to be busy", func(ctx context.Context) error {
			if _, answered := askEngine(ctx, program); !answered {
				return fmt.Errorf("%s does not run", program)
			}
			return nil
		})
		got, err := h.configFor(fleet.Assignment{Engine: c.engine, Parameters: parameters}, program, "")
		must(t, err)
		for name, want := range map[string]bool{"cluster": true, "lease-ttl": true, "databases": true, "segment-age": c.all, "io-threads": c.all} {
			if strings.Contains(string(got), name+":") != want {
				t.Errorf("engine %s should get %s: %v, but gets:\n%s", c.engine, name, want, got)
			}
		}
	}
}
