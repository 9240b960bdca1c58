package snapsocket

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/snapshot"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeNode refuses with refusal, or fails with failure after it has written its data.
func fakeNode(refusal, failure error) Node {
	return Node{
		Log:      slog.New(slog.DiscardHandler),
		Identity: func() Identity { return Identity{Node: "n1"} },
		Admit:    func() (bool, error) { return true, refusal },
		Dump: func(_ context.Context, _ bool, w io.Writer) (snapshot.Shard, error) {
			_, err := io.WriteString(w, "data")
			return snapshot.Shard{Keys: 7}, errors.Join(err, failure)
		},
	}
}

func read(t *testing.T, path string) error {
	t.Helper()
	c, err := Dial(t.Context(), path)
	must(t, err)
	defer c.Close()
	var data strings.Builder
	primary := false
	found, err := c.Read(t.Context(), &data, func(is bool) { primary = is })
	if err == nil && (c.Node != "n1" || !primary || data.String() != "data" || found.Keys != 7) {
		t.Errorf("node %q, primary %v, data %q, %d keys", c.Node, primary, &data, found.Keys)
	}
	return err
}

func TestSocketIsPrivateAtAnyPath(t *testing.T) {
	long := filepath.Join(t.TempDir(), strings.Repeat("d", 200))
	must(t, os.Mkdir(long, 0o755))
	t.Chdir(long)
	for _, path := range []string{Name, "@abstract", filepath.Join(long, Name)} {
		s, err := Serve(path, fakeNode(nil, nil))
		must(t, err)
		info, err := os.Stat(path)
		if must(t, err); info.Mode() != fs.ModeSocket|0o600 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		must(t, read(t, filepath.Join(long, filepath.Base(path))))
		must(t, s.Close())
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s after Close: %v", path, err)
		}
	}
}

func TestOnlyAStaleSocketIsReplaced(t *testing.T) {
	t.Chdir(t.TempDir())
	crashed, err := listen(t.Context(), Name)
	must(t, err)
	must(t, crashed.Close())
	s, err := Serve(Name, fakeNode(nil, nil))
	must(t, err)
	defer s.Close()
	must(t, os.WriteFile("file", nil, 0o600))
	for _, taken := range []string{Name, "file"} {
		if other, err := Serve(taken, fakeNode(nil, nil)); err == nil {
			other.Close()
			t.Errorf("%s was replaced", taken)
		}
	}
	must(t, read(t, Name))
}

func TestFailuresReachTheClient(t *testing.T) {
	t.Chdir(t.TempDir())
	for want, node := range map[string]Node{"BUSY": fakeNode(errors.New("BUSY"), nil), "ended early": fakeNode(nil, errors.New("a failover"))} {
		s, err := Serve(Name, node)
		must(t, err)
		if err := read(t, Name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		must(t, s.Close())
	}
}
