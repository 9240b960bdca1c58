package metricsserver

import (
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestProbe(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", UnixPrefix + filepath.Join(t.TempDir(), "s")} {
		var asked atomic.Int32
		s, err := Start(t.Context(), Config{Addr: addr, Metrics: NewRegistry(), Token: "not needed for health", Healthy: func() error {
			if asked.Add(1) < 3 {
				return errors.New("loading")
			}
			return nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(addr, UnixPrefix) {
			addr = s.Addr()
		}
		if err := Probe(t.Context(), addr, 0); err == nil || !strings.Contains(err.Error(), "loading") {
			t.Errorf("%s, while it loads: %v", addr, err)
		}
		if err := Probe(t.Context(), addr, time.Minute); err != nil {
			t.Errorf("%s, waited for: %v", addr, err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	if Probe(t.Context(), UnixPrefix+filepath.Join(t.TempDir(), "none"), 0) == nil {
		t.Error("what does not run is healthy")
	}
	for _, addr := range []string{"", "9121", "http://localhost", "localhost:99999"} {
		if err := Probe(t.Context(), addr, time.Hour); !errors.Is(err, ErrAddress) {
			t.Errorf("%q: %v", addr, err)
		}
	}
}
