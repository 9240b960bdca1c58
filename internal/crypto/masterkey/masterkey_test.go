package masterkey

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/kmsstub"
)

func keyFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return "file:" + path
}

func mustOpen(t *testing.T, specs ...string) *Keys {
	t.Helper()
	k, err := Open(specs)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestKeyFilesAsPeopleSaveThem(t *testing.T) {
	raw := sha256.Sum256(nil)
	text := hex.EncodeToString(raw[:])
	want := mustOpen(t, keyFile(t, string(raw[:]))).ID()
	for _, content := range []string{
		text, text + "\n", "\xef\xbb\xbf" + strings.ToUpper(text) + "\r\n\r\n", `"` + text + `"`, text[:60] + "\n" + text[60:],
		"\xff\xfe" + strings.Join(strings.Split(text+"\r\n", ""), "\x00") + "\x00",
		"# shop, see also: the vault\r\n" + text + " # since März\n#" + text, "# shop\r" + text,
		base64.StdEncoding.EncodeToString(raw[:]) + "\n", base64.RawURLEncoding.EncodeToString(raw[:]),
	} {
		if got := mustOpen(t, " "+keyFile(t, content)).ID(); got != want {
			t.Errorf("%q is key %s, want %s", content, got, want)
		}
	}
	for _, spec := range []string{
		"", text, keyFile(t, ""), keyFile(t, text[:32]), keyFile(t, text+"00"), keyFile(t, text) + ".gone",
		"awskms:alias/shop", "awskms:arn:aws:kms:us-east-1:111122223333:alias/shop",
	} {
		if _, err := Open([]string{spec}); !errors.Is(err, ErrConfig) || strings.Contains(err.Error(), text[:32]) {
			t.Errorf("%q: %v", spec, err)
		}
	}
}

func TestDamagedKeyFileNamesTheLine(t *testing.T) {
	key := strings.Repeat("ab", 32)
	for content, want := range map[string]string{
		"# shop\n" + key[:50]:             "line 2 has 50 characters",
		key + "\n\nalso: " + key[:63]:     "line 3 has 63 characters",
		key + "\nalso:":                   "line 2 has 0 characters",
		key + "\nrotated: May":            "line 2 is neither",
		"O" + key[1:]:                     "line 1 has a character",
		"#" + key + "\nalso: " + key:      "no key",
		strings.Repeat("\x81", 32) + "\n": "33 bytes",
	} {
		if _, err := ParseFile([]byte(content)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), key[:8]) {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
}

func TestSecretsAreBoundAndKeysNamed(t *testing.T) {
	kms := kmsstub.Start(t)
	kms.Use(t)
	ctx, secret, shop := t.Context(), []byte("a secret"), map[string]string{"cluster": "shop"}
	other := keyFile(t, strings.Repeat("02", 32))
	for _, spec := range []string{keyFile(t, strings.Repeat("01", 32)), "awskms:" + kms.NewKey()} {
		k := mustOpen(t, spec)
		w, err := k.Wrap(ctx, secret, shop)
		if err != nil || bytes.Contains(w.Blob, secret) {
			t.Fatalf("%s: %q, %v", spec, w.Blob, err)
		}
		if got, err := mustOpen(t, other, spec).Unwrap(ctx, w, shop); err != nil || !bytes.Equal(got, secret) {
			t.Errorf("%s as the older key: %q, %v", spec, got, err)
		}
		if _, err := k.Unwrap(ctx, w, map[string]string{"cluster": "blog"}); !errors.Is(err, ErrRefused) {
			t.Errorf("%s for another cluster: %v", spec, err)
		}
		for _, without := range []*Keys{nil, mustOpen(t, other)} {
			if _, err := without.Unwrap(ctx, w, shop); !errors.Is(err, ErrMissing) || !strings.Contains(err.Error(), k.ID()) {
				t.Errorf("without %s: %v", spec, err)
			}
		}
	}
}

func TestFormerKeyIsRequiredOnlyForItsSecrets(t *testing.T) {
	current, former := keyFile(t, strings.Repeat("01", 32)), keyFile(t, strings.Repeat("02", 32))
	gone := former + ".gone"
	old, err := mustOpen(t, former).Wrap(t.Context(), []byte("s"), nil)
	if err != nil {
		t.Fatal(err)
	}
	k, err := OpenWithFormer([]string{current, keyFile(t, "no key"), gone})
	if err != nil || k.ID() != mustOpen(t, current).ID() {
		t.Fatalf("key %s, %v", k.ID(), err)
	}
	from, _ := Path(former)
	to, _ := Path(gone)
	if _, err := k.Unwrap(t.Context(), old, nil); !errors.Is(err, ErrMissing) || !strings.Contains(err.Error(), to) {
		t.Errorf("without the file: %v", err)
	}
	for _, specs := range [][]string{{gone, current}, {current, "no name"}} {
		if _, err := OpenWithFormer(specs); !errors.Is(err, ErrConfig) {
			t.Errorf("%q: %v", specs, err)
		}
	}
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
	if _, err := k.Unwrap(t.Context(), old, nil); err != nil {
		t.Errorf("with the file restored: %v", err)
	}
}

func TestKMSThatRefusesIsNotAway(t *testing.T) {
	kms := kmsstub.Start(t)
	kms.Use(t)
	arn := kms.NewKey()
	k := mustOpen(t, arn)
	for code, remedy := range remedies {
		kms.Refuse(arn, code)
		if _, err := k.Wrap(t.Context(), []byte("s"), nil); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), remedy) {
			t.Errorf("%s: %v", code, err)
		}
	}
	kms.SetAway(true)
	if _, err := k.Wrap(t.Context(), []byte("s"), nil); err == nil || errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), arn) {
		t.Errorf("away: %v", err)
	}
}

func FuzzParseKey(f *testing.F) {
	f.Add([]byte(strings.Repeat("ab", 32)))
	f.Fuzz(func(t *testing.T, b []byte) {
		secrets, _ := parseSecrets(b)
		for _, secret := range secrets {
			if len(secret) != keySize {
				t.Fatalf("a key of %d bytes", len(secret))
			}
		}
	})
}
