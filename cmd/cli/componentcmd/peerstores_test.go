package componentcmd

import (
	"log/slog"
	"os"
	"testing"
)

func TestPeerStores(t *testing.T) {
	stores, err := parsePeerStores([]string{"west=s3://w/prod?region=eu-west-1, s3://n/prod/?region=eu-north-1", "s3://s"})
	if err != nil || len(stores) != 3 || stores[0].URL != "s3://w/prod" || stores[1].Region != "eu-north-1" {
		t.Errorf("got %+v, %v", stores, err)
	}
	for _, bad := range []string{"west", "s3://key:secret@w", "s3://w?zone=a"} {
		if _, err := parsePeerStores([]string{bad}); err == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	if _, err := openPeerStores(t.Context(), []string{"s3://w?region=r&profile=missing"}, "shop", slog.New(slog.DiscardHandler)); err != nil {
		t.Errorf("missing credentials stop the node: %v", err)
	}
}
