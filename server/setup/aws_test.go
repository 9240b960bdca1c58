package setup

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/kmsstub"
)

func TestFindRegionOutsideEC2(t *testing.T) {
	config := filepath.Join(t.TempDir(), "config")
	for name, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": config, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"AWS_REGION": "", "AWS_DEFAULT_REGION": "", "AWS_PROFILE": "",
	} {
		t.Setenv(name, value)
	}
	if err := findRegion(t.Context(), new(home.Shared)); !roster.IsRefusal(err) {
		t.Errorf("without any region: %v", err)
	}
	must(t, os.WriteFile(config, []byte("[default]\nregion = eu-west-1\n"), 0o600))
	for want, s := range map[string]home.Shared{"eu-west-1": {}, "given": {Region: "given"}, "": {StoreEndpoint: "http://127.0.0.1:1"}} {
		if err := findRegion(t.Context(), &s); err != nil || s.Region != want {
			t.Errorf("got %q, %v, want %q", s.Region, err, want)
		}
	}
}

func TestRecordsOpenWithEitherKMSContext(t *testing.T) {
	kms := kmsstub.Start(t)
	kms.Use(t)
	r := founding.Record{Key: "awskms:" + kms.NewKey()}
	keys, err := masterkey.Open([]string{r.Key})
	must(t, err)
	want, err := home.NewAuthorities(time.Now())
	must(t, err)
	plain, err := json.Marshal(want)
	must(t, err)
	for _, bound := range []map[string]string{
		{"redoubt:purpose": "server", "redoubt:key": r.Key},
		{"redoubt:purpose": "server", "redoubt:key": r.Key, "redoubt:cluster": "_server"},
	} {
		r.Authorities, err = keys.Wrap(t.Context(), plain, bound)
		must(t, err)
		if got, err := r.Unwrap(t.Context(), keys); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("the CAs under %v did not open: %v", bound, err)
		}
	}
}
