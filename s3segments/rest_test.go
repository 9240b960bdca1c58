package s3segments

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// These tests have the responses of the real services that the emulators do not give.

const onGoogle, onAzure = "gs://bucket/p", "azblob://account/container/p"

// responder is a transport that answers every request itself.
type responder http.HandlerFunc

func (c responder) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	c(w, r)
	resp := w.Result()
	resp.Request, resp.ContentLength = r, int64(w.Body.Len())
	if resp.Header.Get("Transfer-Encoding") != "" {
		resp.ContentLength = -1
	}
	return resp, nil
}

func storeWith(t *testing.T, url string, c responder) *Store {
	return openStore(t, Config{URL: url, Endpoint: "http://store.invalid", Anonymous: true, Transport: c, AttemptTimeout: time.Hour})
}

func respond(status int, body string, header ...string) responder {
	return func(w http.ResponseWriter, _ *http.Request) {
		for pair := range slices.Chunk(header, 2) {
			w.Header().Set(pair[0], pair[1])
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func azureSays(status int, code string, header ...string) responder {
	return respond(status, "", append(header, azureRequestID, "1", "X-Ms-Error-Code", code)...)
}

func googleSays(status int, reason string) responder {
	return respond(status, fmt.Sprintf(`{"error": {"code": %d, "message": "m", "errors": [{"reason": %q}]}}`, status, reason))
}

func TestProxyCannotAnswerForGoogleOrAzure(t *testing.T) {
	t.Parallel()
	for _, url := range []string{onGoogle, onAzure} {
		for _, status := range []int{200, 404, 409, 412, 416} {
			for _, body := range []string{"", "{}", "<html></html>", "No such object"} {
				s := storeWith(t, url, respond(status, body, "Etag", "e", "Content-Type", "application/xml"))
				s.attempts = 1
				_, get := s.GetRange(t.Context(), "k", 0, 100)
				_, head := s.Head(t.Context(), "k")
				_, list := s.Folders(t.Context())
				for i, err := range []error{get, head, list, s.Put(t.Context(), "k", nil, PutOptions{IfNoneMatch: true}), s.Delete(t.Context(), "k")} {
					if !errors.Is(err, errForeign) || isAnswer(err) {
						t.Errorf("%s, %d %q, operation %d: %v", url, status, body, i, err)
					}
				}
			}
		}
	}
}

func TestErrorsOfGoogleAndAzure(t *testing.T) {
	t.Parallel()
	get := func(s *Store) error { _, err := s.GetRange(t.Context(), "k", 1, 1); return err }
	put := func(s *Store) error { return s.Put(t.Context(), "k", nil, PutOptions{IfNoneMatch: true}) }
	for name, c := range map[string]struct {
		url      string
		answer   responder
		do       func(*Store) error
		want     error // nil: an outage
		requests int
	}{
		"missing":          {onGoogle, respond(404, "No such object: bucket/p/k", "X-Guploader-Uploadid", "1"), get, ErrNotFound, 1},
		"no bucket":        {onGoogle, respond(404, "The specified bucket does not exist.", "X-Guploader-Uploadid", "1"), get, nil, 2},
		"exists":           {onGoogle, googleSays(412, "conditionNotMet"), put, ErrExists, 1},
		"policy":           {onGoogle, googleSays(412, "orgPolicyConstraintFailed"), put, nil, 1},
		"rate of one name": {onGoogle, googleSays(429, "rateLimitExceeded"), put, nil, DefaultAttempts},
		"other bytes kept": {onGoogle, respond(200, `{"generation": "1", "size": "0", "crc32c": "AAAAAQ=="}`), put, nil, 1},
		"ignored range":    {onGoogle, respond(200, "ab", googleGeneration, "1"), get, nil, DefaultAttempts},
		"archived":         {onAzure, azureSays(409, "BlobArchived"), get, ErrUnreadable, 1},
		"locked":           {onAzure, azureSays(409, "BlobImmutableDueToPolicy"), put, ErrExists, 1},
		"archived, exists": {onAzure, azureSays(409, "BlobArchived"), put, ErrExists, 1},
		"leased":           {onAzure, azureSays(412, "LeaseIdMissing"), put, nil, 1},
		"another writer":   {onAzure, azureSays(400, "InvalidBlobOrBlock"), put, nil, DefaultAttempts},
		"busy":             {onAzure, azureSays(503, "ServerBusy"), put, nil, DefaultAttempts},
	} {
		requests := 0
		err := c.do(storeWith(t, c.url, func(w http.ResponseWriter, r *http.Request) { requests++; c.answer(w, r) }))
		if err == nil || isAnswer(err) != (c.want != nil) || !errors.Is(err, cmp.Or(c.want, err)) || requests != c.requests {
			t.Errorf("%s: %v after %d requests", name, err, requests)
		}
	}
}

func TestChunkedDownloadsFromGoogle(t *testing.T) {
	t.Parallel()
	read := func(status int, body, encoding string, r byteRange) (string, error) {
		got, err := storeWith(t, onGoogle, respond(status, body, googleGeneration, "1", "Transfer-Encoding", "chunked", "Content-Range", "bytes 1-2/3",
			"X-Goog-Stored-Content-Length", "3", "X-Goog-Stored-Content-Encoding", encoding)).get(t.Context(), "k", r, nil)
		return string(got), err
	}
	whole, _ := read(200, "abc", "identity", byteRange{})
	part, _ := read(206, "bc", "identity", byteRange{1, 9})
	_, cut := read(200, "ab", "identity", byteRange{})
	_, unpacked := read(200, "aaaaaa", "gzip", byteRange{})
	if whole != "abc" || part != "bc" || !errors.Is(cut, errBody) || !errors.Is(unpacked, ErrConfig) {
		t.Errorf("whole: %q; part: %q; cut: %v; unpacked: %v", whole, part, cut, unpacked)
	}
}

// The first session expires. The second keeps only a part of three chunks, and one of its responses is lost.
func TestResumableUploadFollowsTheService(t *testing.T) {
	t.Parallel()
	want, requests := bytes.Repeat([]byte("0123456"), (googleChunk+1<<20)/7), 0
	var kept []byte
	s := storeWith(t, onGoogle, func(w http.ResponseWriter, r *http.Request) {
		switch requests++; {
		case r.URL.Host != "store.invalid":
			t.Errorf("a request went to %s", r.URL)
		case r.Method == http.MethodPost:
			w.Header().Set("Location", "https://public.invalid/o?upload_id=1")
			return
		case requests == 2:
			googleSays(410, "gone")(w, r)
			return
		}
		var from int
		fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-", &from)
		chunk, _ := io.ReadAll(r.Body)
		if from > len(kept) {
			t.Fatalf("a chunk begins at %d, after %d bytes", from, len(kept))
		}
		if kept = append(kept[:from], chunk...); requests == 4 || requests == 6 {
			kept = kept[:from+256<<10]
		}
		switch {
		case requests == 5:
			googleSays(503, "backendError")(w, r)
		case requests == 8:
			kept = kept[:from+256<<10]
			fallthrough
		case len(kept) < len(want):
			respond(308, "", "Range", fmt.Sprint("bytes=0-", len(kept)-1))(w, r)
		default:
			fmt.Fprintf(w, `{"generation": "1", "size": "%d"}`, len(kept))
		}
	})
	if err := s.Put(t.Context(), "k", want, PutOptions{}); err != nil || !bytes.Equal(kept, want) || requests != 9 {
		t.Errorf("%d of %d bytes after %d requests: %v", len(kept), len(want), requests, err)
	}
}

func azureListing(next, kind string, names ...string) responder {
	text := "\ufeff" + xml.Header + "<EnumerationResults><Blobs>"
	for _, name := range names {
		text += "<Blob><Name>p/" + name + "</Name><Properties><Etag>0x1</Etag><Last-Modified>Sat, 02 Jan 2027 10:00:00 GMT</Last-Modified>" +
			"<ResourceType>" + kind + "</ResourceType></Properties></Blob>"
	}
	return respond(200, text+"</Blobs><NextMarker>"+next+"</NextMarker></EnumerationResults>")
}

func TestAzureListingWithEmptyPagesAndWithoutStartFrom(t *testing.T) {
	t.Parallel()
	pages := map[string]responder{"": azureListing("1", "", "a", "b"), "1": azureListing("2", ""), "2": azureListing("", "", "c")}
	var got string
	s := storeWith(t, onAzure, func(w http.ResponseWriter, r *http.Request) {
		if (r.FormValue("marker") == "") != (r.FormValue("startFrom") == "p/b") {
			t.Errorf("only the first page has a start: %s", r.URL)
		}
		pages[r.FormValue("marker")](w, r)
	})
	if err := s.ListAfter(t.Context(), "", "b", func(o ObjectInfo) error { got += o.Key; return nil }); err != nil || got != "c" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestHierarchicalNamespaceIsRefused(t *testing.T) {
	t.Parallel()
	_, list := storeWith(t, onAzure, azureListing("", "directory", "a")).Folders(t.Context())
	check := storeWith(t, onAzure, respond(200, "<EnumerationResults/>", azureRequestID, "1", "X-Ms-Is-Hns-Enabled", "true")).Check(t.Context())
	if !errors.Is(list, errHierarchical) || !errors.Is(check, errHierarchical) {
		t.Errorf("listing: %v; check: %v", list, check)
	}
}

func TestAzureRequestsFollowTheServicesClock(t *testing.T) {
	t.Parallel()
	s := storeWith(t, onAzure, func(w http.ResponseWriter, r *http.Request) {
		now, answer := time.Now().Add(2*time.Hour), azureSays(201, "")
		if sent, _ := http.ParseTime(r.Header.Get("X-Ms-Date")); now.Sub(sent).Abs() > 15*time.Minute {
			answer = azureSays(403, azureUnauthenticated, "Date", now.UTC().Format(http.TimeFormat))
		}
		answer(w, r)
	})
	if err := s.Put(t.Context(), "k", nil, PutOptions{}); err != nil {
		t.Error(err)
	}
}

func TestHeldObjectDoesNotStopADeletion(t *testing.T) {
	t.Parallel()
	var deleted atomic.Int64
	s := storeWith(t, onGoogle, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet:
			io.WriteString(w, `{"generation": "1"}`)
		case strings.HasSuffix(r.URL.Path, "/a"):
			googleSays(403, "objectUnderActiveHold")(w, r)
		default:
			deleted.Add(1)
			w.WriteHeader(http.StatusNoContent)
		}
	})
	if err := s.Delete(t.Context(), strings.Split("abcdefghijklmnopqrstuvwxyz", "")...); !hasCode(err, "AccessDenied") || deleted.Load() != 25 {
		t.Errorf("deleted %d: %v", deleted.Load(), err)
	}
}

func TestStalledDeletionAsksTheFenceAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := storeWith(t, onGoogle, func(w http.ResponseWriter, r *http.Request) {
			if io.WriteString(w, `{"generation": "1"}`); r.Method == http.MethodDelete {
				t.Error("the deletion was sent")
			}
		})
		s.beforeDelete = func(context.Context) error {
			time.Sleep(permitLife + time.Second)
			return nil
		}
		if err := s.Delete(t.Context(), "k"); !errors.Is(err, errNoAnswer) {
			t.Errorf("got %v", err)
		}
	})
}

func TestReaderCannotDelete(t *testing.T) {
	t.Parallel()
	missing := azureSays(404, "BlobNotFound")
	for allowed, answer := range map[bool]responder{true: missing, false: azureSays(403, "AuthorizationPermissionMismatch")} {
		answers := map[string]responder{http.MethodHead: missing, http.MethodDelete: answer}
		s := storeWith(t, onAzure, func(w http.ResponseWriter, r *http.Request) { answers[r.Method](w, r) })
		if err := s.CheckDelete(t.Context(), "k"); (err == nil) != allowed {
			t.Errorf("allowed: %v; got %v", allowed, err)
		}
	}
}

func TestGoogleIsNotOfferedHTTP2(t *testing.T) {
	t.Parallel()
	server, offered := httptest.NewUnstartedServer(nil), make(chan []string, 1)
	server.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		offered <- hello.SupportedProtos
		return nil, errInjected
	}}
	server.StartTLS()
	defer server.Close()
	err := openStore(t, Config{URL: onGoogle, Endpoint: server.URL, Anonymous: true, Attempts: 1}).Check(t.Context())
	if server.Close(); len(offered) > 0 && slices.Contains(<-offered, "h2") {
		t.Errorf("it was offered: %v", err)
	}
}

func TestLocksAreAskedOfGoogleAndAzure(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		onGoogle: `"retention":{"mode":"Locked","retainUntilTime":"2030-01-02T00:00:00Z"}`,
		onAzure:  "X-Ms-Immutability-Policy-Mode: Locked\r\nX-Ms-Immutability-Policy-Until-Date: Wed, 02 Jan 2030 00:00:00 GMT",
	} {
		var sent strings.Builder
		s := storeWith(t, url, func(w http.ResponseWriter, r *http.Request) {
			r.Write(&sent)
			respond(200, `{"generation": "1"}`, azureRequestID, "1")(w, r)
		})
		if err := s.Put(t.Context(), "k", nil, PutOptions{LockUntil: time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)}); err != nil || !strings.Contains(sent.String(), want) {
			t.Errorf("%v\n%s", err, &sent)
		}
	}
}

func TestSingleZone(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]bool{"Standard_LRS": true, "Standard_RAGRS": true, "Premium_ZRS": false, "Standard_RAGZRS": false, "zone": true, "region": false} {
		s := storeWith(t, onGoogle, respond(200, `{"kind": "storage#bucket", "locationType": "`+setting+`"}`))
		if strings.Contains(setting, "_") {
			s = storeWith(t, onAzure, azureSays(200, "", "X-Ms-Sku-Name", setting))
		}
		if got, err := s.SingleZone(t.Context()); err != nil || (got != "") != want {
			t.Errorf("%s: got %q, %v", setting, got, err)
		}
	}
}

func TestGoogleLifecycleRules(t *testing.T) {
	t.Parallel()
	for condition, harmful := range map[string]bool{
		`"age": 30`: true, `"isLive": true`: true, `"matchesPrefix": ["x", "p"]`: true, `"matchesPrefix": ["p/shards/0001"]`: true, `"matchesSuffix": [".rdb"]`: true,
		`"isLive": false`: false, `"numNewerVersions": 1`: false, `"daysSinceNoncurrentTime": 0`: false, `"daysSinceCustomTime": 1`: false,
		`"matchesPrefix": ["logs/"]`: false, `"matchesSuffix": [".tmp"]`: false,
	} {
		s := storeWith(t, onGoogle, respond(200, `{"kind": "storage#bucket", "lifecycle": {"rule": [
			{"action": {"type": "SetStorageClass"}, "condition": {"age": 1}}, {"action": {"type": "Delete"}, "condition": {`+condition+`}}]}}`))
		if got, err := s.HarmfulRules(t.Context()); err != nil || (got != nil) != harmful || harmful && !slices.Equal(got, []string{"number 2"}) {
			t.Errorf("%s: got %q, %v", condition, got, err)
		}
	}
}

func TestOptionsStayWithTheirService(t *testing.T) {
	t.Parallel()
	for _, c := range []Config{{URL: onGoogle, Encryption: "AES256"}, {URL: onAzure, Profile: "p"}, {URL: "s3://b", KeyFile: "f"}, {URL: onAzure, Endpoint: "host"}} {
		if _, err := OpenStore(t.Context(), c); !errors.Is(err, ErrConfig) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	for other, kept := range map[string]bool{"azblob://account/other": true, "azblob://other/container": false, onGoogle: false, "s3://b": false} {
		if c := (Config{URL: onAzure, Endpoint: "e", SecretKey: "k"}).At(other); c.URL != other || (c.Endpoint != "") != kept || (c.SecretKey != "") != kept {
			t.Errorf("%s: %+v", other, c)
		}
	}
}

func TestLateDeletionHasAnOldSignature(t *testing.T) {
	t.Parallel()
	l := &lenient{}
	if err := lenientStore(t, l, Config{}).CheckLateDelete(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	if signed, err := time.Parse("20060102T150405Z", l.asked["DeleteObjects"].Header.Get("X-Amz-Date")); err != nil || time.Since(signed) < expiredAge {
		t.Errorf("signed at %v: %v", signed, err)
	}
}

func TestAzureEndpointMayEndWithTheAccount(t *testing.T) {
	for endpoint, want := range map[string]string{
		"http://azurite:10000":          "http://azurite:10000",
		"http://azurite:10000/account":  "http://azurite:10000",
		"http://azurite:10000/account/": "http://azurite:10000",
		"http://proxy/myaccount":        "http://proxy/myaccount",
		"http://account":                "http://account",
	} {
		own := Config{URL: onAzure, Endpoint: endpoint, PathStyle: true, Anonymous: true}
		for path, c := range map[string]Config{"/account/container": own, "/other/container": own.At("azblob://other/container")} {
			s, err := OpenStore(t.Context(), c)
			if err != nil {
				t.Fatal(err)
			}
			if got := s.backend.(*azureBackend).container; got != want+path {
				t.Errorf("%s at %s is %s", c.URL, endpoint, got)
			}
		}
	}
}
