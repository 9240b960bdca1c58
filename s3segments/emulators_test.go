package s3segments_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/storetest"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/test/buckets"
)

// large is just too large for one request.
const large = 16<<20 + 1

var ifAbsent = s3segments.PutOptions{IfNoneMatch: true}

func TestGoogleAndAzure(t *testing.T) {
	for _, service := range []storeurl.Service{storeurl.Google, storeurl.Azure} {
		t.Run(string(service), func(t *testing.T) {
			b := buckets.Start(t, service, nil)
			setEnv(t, b.IdentityEnv()...)
			t.Run("Suite", func(t *testing.T) { storetest.Run(t, emulated{t, b}.config()) })
			for name, test := range map[string]func(emulated){
				"LateDeletion": lateDeletion, "ReplacedAfterTheFence": replacedAfterTheFence, "FenceRefuses": fenceRefuses,
				"LostResponse": lostResponse, "InterleavedUploads": interleavedUploads, "DamageOnTheWay": damageOnTheWay,
				"Names": names, "MissingBucket": missingBucket, "KeyRotation": keyRotation, "Identities": identities,
			} {
				t.Run(name, func(t *testing.T) { test(emulated{t, b}) })
			}
		})
	}
}

func setEnv(t *testing.T, pairs ...string) {
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(name, value)
	}
}

// emulated is a test with its own folder in a bucket.
type emulated struct {
	*testing.T
	bucket *buckets.Bucket
}

func (t emulated) config() s3segments.Config {
	c := t.bucket.Config(t.Name())
	c.AttemptTimeout = 2 * time.Minute
	return c
}

func (t emulated) open(c s3segments.Config) *s3segments.Store {
	s, err := s3segments.OpenStore(t.Context(), c)
	t.must(err)
	t.Cleanup(s.Close)
	return s
}

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

var deliver = (&http.Transport{DisableKeepAlives: true}).RoundTrip

func (t emulated) through(f transport) *s3segments.Store {
	c := t.config()
	c.Transport = f
	return t.open(c)
}

func (t emulated) must(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (t emulated) put(key, body string) {
	t.Helper()
	t.must(t.open(t.config()).Put(t.Context(), key, []byte(body), s3segments.PutOptions{}))
}

func (t emulated) holds(key, want string) {
	t.Helper()
	if got, err := t.open(t.config()).Get(t.Context(), key); err != nil || string(got) != want {
		t.Errorf("%s has %d bytes, %.20q: %v", key, len(got), got, err)
	}
}

// A request arrives after the object was deleted and written again, with the same bytes.
func lateDeletion(t emulated) {
	t.put("k", "v")
	var held *http.Request
	t.must(t.through(func(r *http.Request) (*http.Response, error) {
		if r.Method == http.MethodDelete && held == nil {
			held = r.Clone(t.Context())
			return nil, io.ErrClosedPipe
		}
		return deliver(r)
	}).Delete(t.Context(), "k"))
	s := t.open(t.config())
	t.must(s.Put(t.Context(), "k", []byte("v"), ifAbsent))
	resp, err := deliver(held)
	t.must(err)
	resp.Body.Close()
	t.holds("k", "v")
	t.must(s.CheckLateDelete(t.Context(), "k"))
	t.holds("k", "v")
}

// The process stalls after the fence has held, and a successor uses the names.
func replacedAfterTheFence(t emulated) {
	t.put("old", "1")
	c := t.config()
	c.BeforeDelete = func(context.Context) error {
		t.put("old", "2")
		t.put("new", "2")
		return nil
	}
	t.must(t.open(c).Delete(t.Context(), "old", "new"))
	t.holds("old", "2")
	t.holds("new", "2")
}

func fenceRefuses(t emulated) {
	t.put("k", "v")
	c, deposed := t.config(), errors.New("deposed")
	c.BeforeDelete = func(context.Context) error { return deposed }
	if err := t.open(c).Delete(t.Context(), "k"); !errors.Is(err, deposed) {
		t.Errorf("got %v", err)
	}
	t.holds("k", "v")
}

// creates reports whether a request would create an object.
func creates(r *http.Request) bool {
	return r.Header.Get("If-None-Match") != "" || r.URL.Query().Get("uploadType") == "multipart" ||
		strings.HasSuffix(r.Header.Get("Content-Range"), fmt.Sprintf("-%d/%d", large-1, large))
}

func lostResponse(t emulated) {
	for _, size := range []int{1, large} {
		var lost atomic.Bool
		s := t.through(func(r *http.Request) (*http.Response, error) {
			resp, err := deliver(r)
			if err == nil && creates(r) && !lost.Swap(true) {
				resp.Body.Close()
				return nil, io.ErrClosedPipe
			}
			return resp, err
		})
		if err := s.Put(t.Context(), fmt.Sprint(size), make([]byte, size), ifAbsent); err != nil || !lost.Load() {
			t.Errorf("%d bytes: %v; a response was lost: %v", size, err, lost.Load())
		}
	}
}

// The second writer uploads its parts after the first, and completes after it.
func interleavedUploads(t emulated) {
	var results [2]chan error
	var resume [2]chan struct{}
	for i := range 2 {
		results[i], resume[i] = make(chan error, 1), make(chan struct{})
		staged := make(chan struct{})
		pause := sync.OnceFunc(func() { close(staged); <-resume[i] })
		s := t.through(func(r *http.Request) (*http.Response, error) {
			if creates(r) {
				pause()
			}
			return deliver(r)
		})
		go func() { results[i] <- s.Put(t.Context(), "k", bytes.Repeat([]byte{'a' + byte(i)}, large), ifAbsent) }()
		select {
		case <-staged:
		case err := <-results[i]:
			t.Fatalf("writer %d has not waited: %v", i, err)
		}
	}
	for i, want := range []error{nil, s3segments.ErrExists} {
		close(resume[i])
		if err := <-results[i]; !errors.Is(err, want) {
			t.Errorf("writer %d: got %v, want %v", i, err, want)
		}
	}
	t.holds("k", strings.Repeat("a", large))
}

func damageOnTheWay(t emulated) {
	garble := func(body io.ReadCloser) io.ReadCloser {
		b, err := io.ReadAll(body)
		t.must(errors.Join(err, body.Close()))
		return io.NopCloser(bytes.NewReader(bytes.ReplaceAll(b, []byte("intact"), []byte("broken"))))
	}
	requests := 0
	s := t.through(func(r *http.Request) (*http.Response, error) {
		if requests++; requests == 1 {
			r.Body = garble(r.Body)
		}
		resp, err := deliver(r)
		if err == nil {
			resp.Body = garble(resp.Body)
		}
		return resp, err
	})
	t.must(s.Put(t.Context(), "k", []byte("intact"), ifAbsent))
	t.holds("k", "intact")
	if got, err := s.Folder("other").Get(t.Context(), "k"); !errors.Is(err, s3segments.ErrNotFound) {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := s.Get(t.Context(), "k"); !errors.Is(err, s3segments.ErrDamaged) {
		t.Errorf("got %q, %v", got, err)
	}
	if sent, received := s.Transferred(); sent != 2*6 || received != 3*6 {
		t.Errorf("sent %d bytes, and received %d", sent, received)
	}
}

func names(t emulated) {
	s, keys := t.open(t.config()), []string{"a b+c", "a%2F?#&=:", "a-b/c", "a/b", "a/é"}
	metadata := map[string]string{"a-1": "x  y", "a1": "2", "a": "3", "ab": "4", "a-c": "5"} // Azure signs them in its own order
	for _, key := range keys {
		t.must(s.Put(t.Context(), key, []byte(key), s3segments.PutOptions{Metadata: metadata}))
		t.holds(key, key)
	}
	for i, after := range keys {
		var got []string
		t.must(s.ListAfter(t.Context(), "a", after, func(o s3segments.ObjectInfo) error {
			described, err := s.Head(t.Context(), o.Key)
			if got = append(got, o.Key); !described.Same(o) || !maps.Equal(described.Metadata, metadata) {
				t.Errorf("listed as %+v, and described as %+v", o, described)
			}
			return err
		}))
		if !slices.Equal(got, keys[i+1:]) {
			t.Errorf("after %q: %q", after, got)
		}
	}
}

// A missing object would count as damage.
func missingBucket(t emulated) {
	c := t.config()
	s := t.open(c.At(strings.Replace(c.URL, "/redoubt/", "/missing/", 1)))
	_, get := s.Get(t.Context(), "k")
	_, head := s.Head(t.Context(), "k")
	for _, err := range []error{get, head, s.Delete(t.Context(), "k"), s.Check(t.Context())} {
		if s3segments.Classify(err) != s3segments.FaultOutage || !strings.Contains(err.Error(), "NoSuchBucket") {
			t.Errorf("got %v", err)
		}
	}
}

func keyRotation(t emulated) {
	c := t.config()
	c.KeyFile = filepath.Join(t.TempDir(), "key")
	t.must(os.WriteFile(c.KeyFile, []byte(t.bucket.Keys[0]), 0o600))
	s := t.open(c)
	t.must(s.Check(t.Context()))
	defer t.bucket.Revoke(0)()
	if err := s.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "the credentials are from "+c.KeyFile) {
		t.Errorf("with a revoked key: %v", err)
	}
	t.must(os.WriteFile(c.KeyFile, []byte(t.bucket.Keys[1]), 0o600))
	t.must(s.Check(t.Context()))

	c.Anonymous = true
	if now, err := t.open(c).Clock(t.Context()); err == nil || now.IsZero() {
		t.Errorf("an anonymous request must be refused, with the time: %v, %v", now, err)
	}
}

func identities(t emulated) {
	c, token := t.config(), filepath.Join(t.TempDir(), "token")
	c.KeyFile = ""
	t.must(os.WriteFile(token, []byte(buckets.AzureProof+"\n"), 0o600))
	all := [][]string{nil, t.bucket.Env()}
	if storeurl.ServiceOf(c.URL) == storeurl.Azure {
		all = append(all,
			[]string{"AZURE_TENANT_ID=tenant", "AZURE_CLIENT_ID=app", "AZURE_CLIENT_SECRET=" + buckets.AzureProof},
			[]string{"AZURE_TENANT_ID=tenant", "AZURE_CLIENT_ID=app", "AZURE_FEDERATED_TOKEN_FILE=" + token})
	}
	for i, env := range all {
		setEnv(t.T, append(t.bucket.IdentityEnv(), env...)...)
		if err := t.open(c).Put(t.Context(), fmt.Sprint(i), nil, ifAbsent); err != nil {
			t.Errorf("identity %d: %v", i, err)
		}
	}
}
