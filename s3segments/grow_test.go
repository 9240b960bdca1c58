package s3segments

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

func TestGrowthLimit(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct{ size, maxSize, want int64 }{
		"one round of parts": {8 * mib, 512 * mib, 30 * mib},
		"not allowed":        {8 * mib, 0, 8 * mib},
		"the caller's limit": {8 * mib, 16 * mib, 16 * mib},
		"small segments":     {mib, 32 * mib, 4 * mib},
		"large segments":     {64 * mib, 512 * mib, 64 * mib},
	} {
		if got := growthLimit(c.size, c.maxSize); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestFallback(t *testing.T) {
	for name, c := range map[string]struct {
		failed   failedUpload
		rebuild  bool
		plainFor time.Duration
	}{
		"ordinary":                      {failedUpload{rejected: true}, false, 0},
		"ordinary, in parts":            {failedUpload{inParts: true, rejected: true}, false, plainAfterRejection},
		"grown":                         {failedUpload{grown: true, rejected: true}, true, plainAfterRejection},
		"grown, a part gets no answer":  {failedUpload{grown: true, inParts: true}, true, plainAfterFailure},
		"may be stored, in parts":       {failedUpload{grown: true, inParts: true, rejected: true, mayBeStored: true}, false, plainAfterRejection},
		"may be stored, in one request": {failedUpload{grown: true, rejected: true, mayBeStored: true}, false, 0},
	} {
		if rebuild, plainFor := c.failed.fallback(); rebuild != c.rebuild || plainFor != c.plainFor {
			t.Errorf("%s: rebuild: %v, plain uploads for %v", name, rebuild, plainFor)
		}
	}
}

// uploadStep returns "create" for a request of any service that creates an object, and otherwise "begin" or "part".
func uploadStep(r *http.Request) string {
	var first, last, total int
	chunk, _ := fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-%d/%d", &first, &last, &total)
	switch query := r.URL.Query(); {
	case query.Has("uploads"), query.Get("uploadType") == "resumable":
		return "begin"
	case query.Has("partNumber"), query.Get("comp") == "block", chunk > 0 && last+1 < total:
		return "part"
	}
	return "create"
}

// failsAt is any of the services. It accepts the steps of an upload up to the given one, which gets the status.
func failsAt(step string, status int, reached *atomic.Bool) responder {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(azureRequestID, "1")
		w.Header().Set("X-Amz-Request-Id", "1")
		w.Header().Set("X-Guploader-Uploadid", "1")
		switch {
		case uploadStep(r) == step:
			reached.Store(true)
			w.WriteHeader(status)
		case r.Header.Get("Content-Range") != "":
			respond(http.StatusPermanentRedirect, "", "Range", fmt.Sprint("bytes=0-", googleChunk-1))(w, r)
		default:
			respond(http.StatusOK, "<R><UploadId>1</UploadId></R>", "Etag", "e", "Location", "/o?upload_id=1")(w, r)
		}
	}
}

func TestEveryServiceTellsWhetherAnObjectMayBeStored(t *testing.T) {
	t.Parallel()
	body := make([]byte, multipartFrom+1)
	for _, url := range []string{"s3://bucket/p", onGoogle, onAzure} {
		for _, c := range []struct {
			size        int
			step        string
			status      int
			mayBeStored bool
		}{
			{1, "create", http.StatusRequestEntityTooLarge, false},
			{1, "create", http.StatusGatewayTimeout, true},
			{len(body), "begin", http.StatusForbidden, false},
			{len(body), "part", http.StatusInternalServerError, false},
			{len(body), "create", http.StatusNotImplemented, false},
			{len(body), "create", http.StatusInternalServerError, true},
			{len(body), "create", http.StatusNotFound, true},
		} {
			if url == onAzure && c.step == "begin" {
				continue // it has no such request
			}
			var reached atomic.Bool
			s := storeWith(t, url, failsAt(c.step, c.status, &reached))
			s.attempts = 1
			var mayBeStored atomic.Bool
			err := s.Put(t.Context(), "k", body[:c.size], PutOptions{IfNoneMatch: true, mayBeStored: &mayBeStored})
			if err == nil || !reached.Load() || mayBeStored.Load() != c.mayBeStored {
				t.Errorf("%s, %+v: may be stored: %v, %v", url, c, mayBeStored.Load(), err)
			}
		}
	}
}

// Azure says at the first block that a locked blob exists. The segment is there, even if it cannot be read back.
func TestSegmentThatExistsMayBeStored(t *testing.T) {
	t.Parallel()
	store := storeWith(t, onAzure, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			azureSays(http.StatusForbidden, "AuthorizationFailure")(w, r)
			return
		}
		azureSays(http.StatusConflict, "BlobImmutableDueToPolicy")(w, r)
	})
	seg := &sealedSegment{key: "k", body: make([]byte, multipartFrom+1), size: multipartFrom + 1, inParts: true}
	err := NewSealer(SealerConfig{Shard: NewShard(store, 0)}).put(t.Context(), seg)
	if err == nil || !seg.mayBeStored.Load() {
		t.Errorf("may be stored: %v, %v", seg.mayBeStored.Load(), err)
	}
}
