package node

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestClientsWithin(t *testing.T) {
	for _, c := range []struct {
		files uint64
		want  int64
	}{
		{0, 1}, {reservedFiles, 1}, {reservedFiles + 1, 1}, {reservedFiles + 2, 2}, {10240, 10000},
		{20000, 20000 - 432},         // more connections to object storage
		{1<<64 - 1, 1<<31 - 1 - 432}, // no limit
	} {
		if got := clientsWithin(c.files); got != c.want {
			t.Errorf("%d files: %d clients, want %d", c.files, got, c.want)
		}
	}
}

func TestMaxMemoryClients(t *testing.T) {
	const memory = 100_000_000
	for _, c := range []struct {
		value           string
		maxMemory, want int64
	}{
		{"0", 0, 0}, {"0%", 0, 0}, {"0%", memory, 0}, {"4096", 0, 128 << 10}, {"131073", 0, 131073}, {"1mb", 1, 1 << 20},
		{"10%", 0, memory / 10}, {"100%", 0, memory}, // of the machine
		{"10%", 20_000_000, 2_000_000}, {"1%", 1_000_000, 128 << 10}, {"100%", 2 * memory, 2 * memory},
	} {
		s := testSettings(Config{})
		s.Memory = memory
		if err := s.set("maxmemory-clients", c.value); err != nil {
			t.Errorf("%s: %v", c.value, err)
		}
		s.Engine.Memory.Store(c.maxMemory)
		if got := s.ClientMemory(); got != c.want {
			t.Errorf("%s, maxmemory %d, memory %d: %d, want %d", c.value, c.maxMemory, memory, got, c.want)
		}
	}
	if s := testSettings(Config{}); s.ClientMemory() != s.Memory/10 {
		t.Errorf("by default it is %d of %d bytes", s.ClientMemory(), s.Memory)
	}
	for _, value := range []string{"", "x", "%", "-1", "101%", "-5%", "5.5%", "1tb"} {
		if err := testSettings(Config{}).set("maxmemory-clients", value); err == nil {
			t.Errorf("%q was accepted", value)
		}
	}
}

func TestMaxClientsWithinOpenFiles(t *testing.T) {
	n := startNode(t, func(c *Config) { c.MaxClients = 1 << 30 })
	most := n.settings.ClientFiles
	if got := n.settings.MaxClients.Load(); got != most {
		t.Errorf("maxclients is %d, want the %d that open files allow", got, most)
	}
	c := talk(t, n)
	want := fmt.Sprintf("try with %d", most)
	if got := c.Ask(fmt.Sprint("CONFIG SET maxclients ", most+1)); !strings.HasSuffix(got, want) {
		t.Errorf("one more than that: %q, want ... %s", got, want)
	}
	if got := c.Ask(fmt.Sprint("CONFIG SET maxclients ", most)); got != "+OK" {
		t.Errorf("as many as that: %q", got)
	}
}

// TestLogLevel: CONFIG SET loglevel decides what the node logs from then on.
func TestLogLevel(t *testing.T) {
	level := &slog.LevelVar{}
	s := testSettings(Config{LogLevel: level})
	for _, c := range []struct {
		flag slog.Level
		word string
	}{{slog.LevelDebug, "debug"}, {slog.LevelInfo, "notice"}, {slog.LevelWarn, "warning"}, {slog.LevelError, "warning"}} {
		level.Set(c.flag)
		if got := valueOf(s, "loglevel"); got != c.word {
			t.Errorf("started with %v it is %s", c.flag, got)
		}
	}
	if err := s.set("loglevel", "Debug"); err != nil || level.Level() != slog.LevelDebug {
		t.Errorf("%v, and the level is %v", err, level.Level())
	}
}
