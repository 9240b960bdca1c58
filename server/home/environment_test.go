package home

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
)

func clearEnv(t *testing.T) {
	for _, v := range serviceVariables {
		for _, name := range slices.Concat([]string{cmp.Or(v.id, v.secret)}, v.credentials, v.settings) {
			t.Setenv(name, "")
		}
	}
}

func googleKey(t *testing.T, id string) string {
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("{\n"+`"type": "service_account", "client_email": "a@b.invalid", "token_uri": "http://127.0.0.1:1", "private_key_id": %q, "private_key": %q}`,
		id, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

func TestFaultyGoogleKeyIsRefused(t *testing.T) {
	good := googleKey(t, "id")
	for want, text := range map[string]string{
		"has no client_email":    strings.Replace(good, "client_email", "other", 1),
		"has no private_key_id":  strings.Replace(good, "private_key_id", "other", 1),
		"private_key is damaged": strings.Replace(good, `\nMII`, `\nAII`, 1),
	} {
		if _, err := (Shared{Store: "gs://data"}).ParseAccessKey(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestKeysOfGoogleAndAzure(t *testing.T) {
	for store, format := range map[string]string{
		"gs://data":          googleKey(t, "%s"),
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

func TestKeyStaysWithItsEndpoint(t *testing.T) {
	clearEnv(t)
	t.Setenv("HOME", t.TempDir())
	const here, there = "https://here.invalid", "https://there.invalid"
	check := func(own, ownEndpoint, store, endpoint string, want bool) {
		t.Helper()
		if got := (Shared{Store: own, StoreEndpoint: ownEndpoint}).SharesKeyWith(store, endpoint); got != want {
			t.Errorf("the key of %s at %q, for %s at %q: %v", own, ownEndpoint, store, endpoint, got)
		}
	}
	check("gs://first", "", "gs://second", "", true)
	check("gs://first", here, "gs://second", here+"/", true)
	check("gs://first", here, "gs://second", there, false)
	check("gs://first", here, "gs://second", "", false)
	check("gs://first", "", "gs://second", there, false)
	check("gs://first", here, "s3://second", here, false)
	check("azblob://shop/first", "", "azblob://shop/second", "", true)
	check("azblob://shop/first", "", "azblob://other/first", "", false)
	check("s3://first", here, "s3://second", here, true)
	check("s3://first", "", "s3://second", "", false)

	t.Setenv(cloudauth.GoogleFileVariable, "mine.json")
	check("gs://first", "", "gs://second", "", false)
	dir := Dir(t.TempDir())
	if err := dir.Write("credentials", nil); err != nil {
		t.Fatal(err)
	}
	t.Setenv(fileVariable, dir.Path("credentials"))
	check("s3://first", here, "s3://second", here, false)
}
