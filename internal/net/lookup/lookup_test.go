package lookup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// records answers lookups as a test has set it.
type records struct{ now atomic.Pointer[record] }

type record struct {
	ip    string // "": the name does not exist
	delay time.Duration
}

func (r *records) lookup(ctx context.Context, host string) ([]string, error) {
	now := r.now.Load()
	select {
	case <-time.After(now.delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if now.ip == "" {
		return nil, &net.DNSError{Name: host, IsNotFound: true}
	}
	return []string{now.ip}, nil
}

func TestCallersWithAShortLimit(t *testing.T) {
	const slow = 5 * time.Second
	bubble.Test(t, func(t *testing.T) {
		var names records
		r := NewResolver(names.lookup)
		for _, step := range []struct {
			what  string
			after time.Duration
			record
			want string // "": an error
		}{
			{"the first attempt times out", 0, record{"10.0.0.1", slow}, ""},
			{"the next gets its answer", slow, record{"10.0.0.2", slow}, "10.0.0.1"},
			{"a prompt answer wins", slow, record{"10.0.0.3", 0}, "10.0.0.3"},
			{"an old answer is not used", keepFor + time.Second, record{"10.0.0.4", slow}, ""},
			{"the name is deleted", slow, record{"", 0}, ""},
			{"and stays so", 0, record{"", slow}, ""},
		} {
			time.Sleep(step.after)
			synctest.Wait()
			names.now.Store(&step.record)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			got, err := r.LookupHost(ctx, "db")
			cancel()
			if (err != nil) != (step.want == "") || err == nil && got[0] != step.want {
				t.Errorf("%s: got %v, %v", step.what, got, err)
			}
		}
		time.Sleep(slow)
	})
}

func TestAwaitAny(t *testing.T) {
	const slow = 5 * time.Second
	for _, c := range []struct {
		hosts []string
		ip    string
		want  time.Duration
	}{
		{nil, "10.0.0.1", 0},
		{[]string{"a", "b"}, "10.0.0.1", slow},
		{[]string{"a", "b"}, "", slow},
		{[]string{"a", "10.0.0.2"}, "10.0.0.1", 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			var names records
			names.now.Store(&record{c.ip, slow})
			began := time.Now()
			NewResolver(names.lookup).AwaitAny(t.Context(), c.hosts)
			if took := time.Since(began); took != c.want {
				t.Errorf("%+v: waited %v", c, took)
			}
			time.Sleep(slow)
		})
	}
}

func TestDialAny(t *testing.T) {
	for _, c := range []struct {
		ips  []string
		want string
	}{
		{[]string{"up", "silent"}, "<nil> after 0s"},
		{[]string{"refused", "refused", "up"}, "<nil> after 0s"},
		{[]string{"silent", "silent", "up"}, "<nil> after 500ms"},
		{[]string{"refused", "silent"}, "refused after 3s"},
		{nil, "no address is left after 0s"},
	} {
		bubble.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			began := time.Now()
			_, err := dialAny(ctx, c.ips, func(ctx context.Context, ip string) (net.Conn, error) {
				switch ip {
				case "up":
					nc, _ := net.Pipe()
					return nc, nil
				case "silent":
					<-ctx.Done()
				}
				return nil, errors.New(ip)
			})
			if got := fmt.Sprint(err, " after ", time.Since(began)); got != c.want {
				t.Errorf("%v: got %q, want %q", c.ips, got, c.want)
			}
		})
	}
}

func TestOtherFamilySecond(t *testing.T) {
	got := otherFamilySecond([]string{"::1", "::2", "10.0.0.1", "10.0.0.2"})
	if !slices.Equal(got, []string{"::1", "10.0.0.1", "::2", "10.0.0.2"}) {
		t.Errorf("got %v", got)
	}
}
