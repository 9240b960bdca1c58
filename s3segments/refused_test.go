package s3segments_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// ordinary is the number of entries in a segment that has not grown. The third segment of a backlog grows, and
	// then goes up in parts.
	ordinary = 9
	// grown is the number of entries that are just too many for one request.
	grown = 34
	// fastLink, in bytes a second, lets a segment grow fourfold at once.
	fastLink = 800e6
)

func begins(r *http.Request) bool    { return r.URL.Query().Has("uploads") }
func sendsPart(r *http.Request) bool { return r.URL.Query().Has("partNumber") }
func completes(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
}

// putsGrown reports the upload of a grown segment in one request.
func putsGrown(r *http.Request) bool {
	return !sendsPart(r) && r.ContentLength > (ordinary+1)*entryBytes
}

// errorResponse is the store's, or without a code that of a proxy.
func errorResponse(r *http.Request, status int, code string) *http.Response {
	resp := &http.Response{StatusCode: status, Request: r, Header: http.Header{}, Body: http.NoBody}
	if code != "" {
		resp.Header.Set("Content-Type", "application/xml")
		resp.Body = io.NopCloser(strings.NewReader("<Error><Code>" + code + "</Code></Error>"))
	}
	return resp
}

// refuse answers the chosen requests with an error, and counts the uploads in parts that begin.
func (d *distant) refuse(chosen func(*http.Request) bool, status int, code string) (begun *atomic.Int32) {
	begun = new(atomic.Int32)
	d.respond = func(r *http.Request) *http.Response {
		if begins(r) {
			begun.Add(1)
		}
		if chosen(r) {
			return errorResponse(r, status, code)
		}
		return nil
	}
	return begun
}

// sealBacklog seals n entries in segments of the given number of entries. The caller stops the Sealer.
func (d *distant) sealBacklog(n int, entries int64) (_ *s3segments.Sealer, stop func()) {
	d.commit(n)
	s, stop := d.seal(1, entries*entryBytes)
	d.drain(s)
	return s, stop
}

// wantSegments checks how many entries each segment in the bucket has, so it also finds two that overlap.
func (d *distant) wantSegments(want ...uint64) {
	d.t.Helper()
	var got []uint64
	for _, info := range d.segments() {
		got = append(got, info.Last-info.First+1)
	}
	if !slices.Equal(got, want) {
		d.t.Errorf("the segments have %v entries, want %v", got, want)
	}
}

// wantGrownSegmentKept seals a backlog whose last segment grows, and checks that no other one has its entries.
func (d *distant) wantGrownSegmentKept() {
	d.t.Helper()
	_, stop := d.sealBacklog(2*ordinary+grown, ordinary)
	defer stop()
	d.wantSegments(ordinary, ordinary, grown)
}

func TestRefusedGrownSegmentIsRebuilt(t *testing.T) {
	for name, c := range map[string]struct {
		request func(*http.Request) bool
		status  int
		code    string
		uploads int32 // one that is retried becomes late, and a second one starts
	}{
		"beginning":          {begins, http.StatusForbidden, "AccessDenied", 1},
		"part":               {sendsPart, http.StatusBadRequest, "EntityTooLarge", 1},
		"part keeps failing": {sendsPart, http.StatusInternalServerError, "InternalError", 2},
		"completion":         {completes, http.StatusNotImplemented, "NotImplemented", 1},
	} {
		t.Run(name, func(t *testing.T) {
			inDistantBucket(t, fastLink, func(t *testing.T, d *distant) {
				begun := d.refuse(c.request, c.status, c.code)
				_, stop := d.sealBacklog(7*ordinary, ordinary)
				defer stop()
				d.wantSegments(slices.Repeat([]uint64{ordinary}, 7)...)
				if begun.Load() != c.uploads {
					t.Errorf("%d uploads in parts were begun", begun.Load())
				}
			})
		})
	}
}

func TestGrowthResumesAfterARefusal(t *testing.T) {
	const small = 2
	tooLarge := func(r *http.Request) bool { return r.ContentLength > (small+1)*entryBytes }
	for _, c := range []struct {
		after time.Duration
		grows bool
	}{{30 * time.Minute, false}, {time.Hour, true}} {
		t.Run(fmt.Sprint(c.after), func(t *testing.T) {
			inDistantBucket(t, fastLink, func(t *testing.T, d *distant) {
				var lifted atomic.Bool
				d.refuse(func(r *http.Request) bool { return !lifted.Load() && tooLarge(r) }, http.StatusRequestEntityTooLarge, "")
				s, stop := d.sealBacklog(4*small, small)
				defer stop()
				d.wantSegments(small, small, small, small)

				lifted.Store(true)
				time.Sleep(c.after)
				s.Committed(d.commit(6*small), 6*small*entryBytes)
				d.drain(s)
				if largest := d.largestSegment(); (largest > (small+1)*entryBytes) != c.grows {
					t.Errorf("the largest segment has %d bytes", largest)
				}
			})
		})
	}
}

// A store that refuses ordinary segments too has nothing against grown ones, which the backlog needs afterwards.
func TestGrowthResumesAfterAnOutage(t *testing.T) {
	inDistantBucket(t, fastLink, func(t *testing.T, d *distant) {
		var puts atomic.Int32
		d.refuse(func(r *http.Request) bool {
			return r.Method == http.MethodPut && slices.Contains([]int32{3, 4}, puts.Add(1))
		}, http.StatusForbidden, "AccessDenied")
		_, stop := d.sealBacklog(18, 2)
		defer stop()
		d.wantSegments(2, 2, 2, 2, 2, 8)
	})
}

// In each case the first upload of the grown segment may store it, and all later completions are refused. A shorter
// segment would claim the same entries.
func TestGrownSegmentIsKeptIfItMayBeStored(t *testing.T) {
	lost := errors.New("the response is lost")
	for name, first := range map[string]func(d *distant, r *http.Request) error{
		"request is lost": func(*distant, *http.Request) error { return lost },
		"response is lost": func(d *distant, r *http.Request) error {
			_, _ = d.next.RoundTrip(r) // the segments show the outcome
			return lost
		},
	} {
		t.Run(name, func(t *testing.T) {
			inDistantBucket(t, fastLink, func(t *testing.T, d *distant) {
				var completed atomic.Bool
				d.intercept = func(r *http.Request) error {
					if completes(r) && !completed.Swap(true) {
						return first(d, r)
					}
					return nil
				}
				d.refuse(completes, http.StatusNotImplemented, "NotImplemented")
				d.wantGrownSegmentKept()
			})
		})
	}
}

// The doubt outlasts the try that has raised it: the second try, in one request, is refused outright.
func TestGrownSegmentIsKeptThroughLaterRefusals(t *testing.T) {
	inDistantBucket(t, fastLink, func(t *testing.T, d *distant) {
		var completions atomic.Int32
		d.refuse(func(r *http.Request) bool {
			return putsGrown(r) || (completes(r) && completions.Add(1) == 1)
		}, http.StatusForbidden, "AccessDenied")
		var unanswered atomic.Bool
		d.intercept = func(r *http.Request) error {
			if completes(r) && !unanswered.Swap(true) {
				return errors.New("no response")
			}
			return nil
		}
		d.wantGrownSegmentKept()
	})
}

// The first upload is refused late, when the second one waits for the response to its completion.
func TestGrownSegmentIsKeptIfTheSecondUploadMayStoreIt(t *testing.T) {
	inDistantBucket(t, fastLink, func(t *testing.T, d *distant) {
		var completions atomic.Int32
		secondArrived := make(chan struct{})
		d.intercept = func(r *http.Request) error {
			if !completes(r) {
				return nil
			}
			if completions.Add(1) == 1 {
				<-secondArrived
				return nil
			}
			_, _ = d.next.RoundTrip(r) // the segments show the outcome
			close(secondArrived)
			<-r.Context().Done()
			return r.Context().Err()
		}
		d.refuse(completes, http.StatusNotImplemented, "NotImplemented")
		d.wantGrownSegmentKept()
	})
}

// With a large segment size, or a large entry, there is no smaller segment to fall back to.
func TestOrdinarySegmentsDoWithoutRefusedParts(t *testing.T) {
	inDistantBucket(t, fastLink, func(t *testing.T, d *distant) {
		begun := d.refuse(completes, http.StatusNotImplemented, "NotImplemented")
		_, stop := d.sealBacklog(2*grown, grown)
		defer stop()
		d.wantSegments(grown, grown)
		if begun.Load() != 1 {
			t.Errorf("%d uploads in parts were begun", begun.Load())
		}
	})
}
