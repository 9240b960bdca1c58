package home

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/storage/cloudauth"
)

func clearEnv(t *testing.T) {
	for _, v := range serviceVariables {
		for _, name := range slices.Concat([]string{cmp.Or(v.id, v.secret)}, v.credentials, v.settings) {
			t.Setenv(name, "")
		}
	}
}

func TestKeysOfGoogleAndAzure(t *testing.T) {
	for store, format := range map[string]string{
		"gs://data":          "{\n" + `"type": "service_account", "private_key_id": "%s", "private_key": "a b"}`,
		"azblob://shop/data": cloudauth.FormatAzureKey("shop", "%s"),
	} {
		dir, shared := Dir(t.TempDir()), Shared{Store: store}
		first, second, v := fmt.Sprintf(format, "key1"), fmt.Sprintf(format, "key2"), shared.NoKey().variables()
		inUse := func(want string, err error) {
			t.Helper()
			if got, _ := os.ReadFile(os.Getenv(v.file)); err != nil || string(got) != want || os.Getenv(v.secret) != "" {
				t.Fatalf("%s: the processes read %q: %v", store, got, err)
			}
		}

		// The founder has a key file, and a key for a mirror on S3.
		clearEnv(t)
		t.Setenv(v.file, dir.Path("given"))
		t.Setenv(keyIDVariable, "mirror")
		inUse(first, dir.Write("given", []byte(first)))
		was := Secrets{Env: shared.UseEnv(nil)}
		if saved := (Shared{Store: "s3://data"}).UseEnv(nil); len(saved) != 1 {
			t.Errorf("%s: an installation on S3 saves %v", store, saved)
		}

		// Another machine has neither, and only the name of an unrelated account.
		clearEnv(t)
		t.Setenv(cloudauth.AzureAccountVariable, "unrelated")
		os.Remove(dir.Path("given"))
		shared.UseEnv(was.Env)
		f, err := dir.UseCredentialsFile(shared)
		inUse(first, err)

		key, err := shared.ParseAccessKey(second)
		next := was.Adopt(Secrets{Amendments: Amendments{AccessKey: &key}})
		if inUse(second, errors.Join(err, f.Update(next))); f.source(next) != f.source(was) {
			t.Errorf("%s: a new key needs a restart", store)
		}
		none := next.Adopt(Secrets{Amendments: Amendments{AccessKey: new(shared.NoKey())}})
		if !maps.Equal(none.Env, map[string]string{keyIDVariable: "mirror"}) || f.source(none) == f.source(was) {
			t.Errorf("%s: without a key, %v remains", store, none.Env)
		}

		for _, wrong := range []string{"AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b", `{"type": "external_account"}`, cloudauth.FormatAzureKey("other", "key1")} {
			if _, err := shared.ParseAccessKey(wrong); err == nil {
				t.Errorf("%s accepts %s", store, wrong)
			}
		}
	}
}
