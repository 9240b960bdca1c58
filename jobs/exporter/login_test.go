package exporter

import (
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestStreamEndsWhenItsUserLosesItsRights(t *testing.T) {
	testenv.Extended(t)
	s := startSource(t, 1)
	ours := s.primary()
	ours.do("SET k before")
	s.serve()
	start := func(user string) configuredTarget {
		ours.do("ACL SETUSER " + user + " on >pw %R~* +psync")
		return s.startConfigured(testenv.RedisDebian, 0, "--masteruser", user, "--masterauth", "pw")
	}
	entitled := start("entitled")
	entitled.awaitLink() // so it is reviewed before the others
	revoked := map[string]configuredTarget{"a -psync": start("a"), "b resetkeys ~b*": start("b"), "c off": start("c")}
	for change, server := range revoked {
		server.awaitLink()
		ours.do("ACL SETUSER " + change)
	}
	for _, server := range revoked {
		server.await("INFO replication", "master_link_status:down")
	}
	s.awaitLog("its user may no longer export: NOPERM")
	ours.do("SET k after")
	entitled.await("GET k", "after")
	for _, server := range revoked {
		contains(t, server.do("GET k"), "before")
	}
	events := regexp.MustCompile(`"audit":"command".*"actor":"entitled"`).FindAllString(s.Primary().Log(), -1)
	if requests := strings.Count(s.exporter.Log(), `"actor":"entitled"`); len(events) == 0 || len(events) > requests {
		t.Errorf("the primary has audited %d events for %d requests for a sync", len(events), requests)
	}
	if strings.Contains(s.exporter.Log(), "partial sync") {
		t.Error("the stream of an entitled user was interrupted")
	}
}
