package spec

import "testing"

// Terraform's plan makes this check before the API sees the version.
func TestRollbackNamesTheSpellingOfTheVersion(t *testing.T) {
	s := ClusterStatus{EngineVersion: "v1.11.0", Upgrade: UpgradeStatus{PreviousEngineVersion: "v1.10.0"}}
	if p := s.CheckEngine("1.10.0"); len(p) != 1 || p[0].Message != "must be written as v1.10.0 for a rollback, not as 1.10.0" {
		t.Errorf("got %v", p)
	}
}
