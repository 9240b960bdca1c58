package controlstate

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/test/keytest"
)

// sample is the content of testdata/v1. Those files never change.
var sample = &state{
	Keys:   values{controlPrefix + "ca/shop": []byte("private key"), "/redoubt/shop/users/app": []byte(`{"rules":"on"}`)},
	Events: values{eventsPrefix + "1": []byte("{}")},
	Hosts:  []string{"h1"},
}

func sampleKey(t *testing.T) *masterkey.Keys {
	file := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(file, []byte("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n"), 0o600))
	return keytest.Open(t, "file:"+file)
}

func TestStoredGeneration(t *testing.T) {
	object, err := os.ReadFile("testdata/v1/generation")
	must(t, err)
	g, err := parseGeneration(object, 1)
	must(t, err)
	if got, err := g.open(t.Context(), sampleKey(t)); !reflect.DeepEqual(got, sample) || got.digest() != g.Digest {
		t.Errorf("state %+v, %v", got, err)
	}
	stored, err := os.ReadFile("testdata/v1/marker.json")
	must(t, err)
	m := marker{revision: 1}
	if must(t, json.Unmarshal(stored, &m)); compare(m, g) != Current {
		t.Errorf("the stored marker is %s", compare(m, g))
	}
	if _, err := g.open(t.Context(), keytest.Open(t, keytest.File(t))); !errors.Is(err, masterkey.ErrMissing) {
		t.Errorf("with another key: %v", err)
	}
	if _, err := parseGeneration(object, 2); !errors.Is(err, ErrDamaged) {
		t.Errorf("under another number: %v", err)
	}
	if _, err := parseGeneration(bytes.Replace(object, []byte(`"version":1`), []byte(`"version":2`), 1), 1); err == nil || !strings.Contains(err.Error(), "newer version") {
		t.Errorf("a newer format: %v", err)
	}
	keys := sampleKey(t)
	for i := range object {
		damaged := bytes.Clone(object)
		damaged[i] ^= 1
		if g, err = parseGeneration(damaged, 1); err == nil {
			_, err = g.open(t.Context(), keys)
		}
		if err == nil {
			t.Fatalf("a change of byte %d went unnoticed", i)
		}
	}
}
