package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Disk is a folder on this machine.
type Disk struct {
	Path, For  string
	Err        error
	Free, Need int64
}

// Judge adds the finding on the folder's room.
func (d Disk) Judge(r *Report) {
	text := fmt.Sprintf("%s, for %s, has %s free", d.Path, d.For, size(d.Free))
	switch {
	case d.Err != nil:
		r.Add(Unchecked, AreaDisks, fmt.Sprintf("%s, for %s: %v", d.Path, d.For, d.Err), "Specify a directory that exists on this machine.")
	case d.Free < d.Need:
		r.Add(Warning, AreaDisks, text+" and may need "+size(d.Need), "Free up space, or use a larger disk.")
	default:
		r.ok(AreaDisks, "%s", text)
	}
}

// Clock is one reading of another machine's clock.
type Clock struct {
	Of              string
	Asked, Answered time.Time     // by this machine's
	Said            time.Time     // zero: it did not tell
	Step            time.Duration // that Said is cut to
}

// offset is how far the clock is ahead at least, or behind if negative. A slow answer
// makes a reading vague, never wrong.
func (c Clock) offset() time.Duration {
	return max(0, c.Said.Sub(c.Answered)) + min(0, c.Said.Add(c.Step).Sub(c.Asked))
}

// Clocks are all readings.
type Clocks []Clock

const (
	clockOff = time.Second
	// clockFarOff is where new certificates are not yet valid; S3 refuses requests soon after.
	clockFarOff = 10 * time.Minute
)

// Judge adds the findings on clocks.
func (all Clocks) Judge(r *Report) {
	before := len(*r)
	all = slices.DeleteFunc(slices.Clone(all), func(c Clock) bool { return c.Said.IsZero() })
	if len(all) == 0 {
		r.Add(Unchecked, AreaClocks, "no other clock could be read", "Run doctor again when etcd or object storage is available.")
	}
	for _, c := range all {
		level, way, off := Warning, "ahead of", c.offset()
		if off < 0 {
			way = "behind"
		}
		if off.Abs() >= clockFarOff {
			level = Problem
		}
		if off.Abs() > clockOff {
			r.Add(level, AreaClocks, fmt.Sprintf("the clock of %s is %s %s this machine's", c.Of, roughly(off.Abs()), way),
				"Run NTP on both machines. Key expiry, point-in-time recovery, certificates and S3 request signatures depend on the clock.")
		}
	}
	r.okSince(before, AreaClocks, "%d read, none differs from this machine's by more than %v", len(all), clockOff)
}

// Validity is when a certificate may be used.
type Validity struct{ From, Until time.Time }

// Certificate is what a file holds or a server shows.
type Certificate struct {
	Of  string
	All []Validity
	// Authorities: any one of All may be the one in use. Otherwise they are a chain, and all count.
	Authorities bool
	Err         error
}

// Judge adds the finding on the certificate's dates.
func (c Certificate) Judge(r *Report, now time.Time) {
	switch {
	case c.Err != nil:
		r.Add(Unchecked, AreaCertificates, fmt.Sprintf("%s: %v", c.Of, c.Err), "Run doctor on a machine that can read it.")
		return
	case len(c.All) == 0:
		r.Add(Problem, AreaCertificates, c.Of+" contains no certificate", "Specify a file in PEM format.")
		return
	}
	byEnd := func(a, b Validity) int { return cmp.Compare(a.Until.Unix(), b.Until.Unix()) }
	v := slices.MinFunc(c.All, byEnd)
	if c.Authorities {
		v = slices.MaxFunc(c.All, byEnd)
	}
	const renew = "Replace it. Redoubt reloads certificate files without a restart."
	switch left := v.Until.Sub(now); {
	case left <= 0:
		r.Add(Problem, AreaCertificates, c.Of+" expired "+roughly(-left)+" ago", renew)
	case now.Before(v.From):
		r.Add(Problem, AreaCertificates, c.Of+" is not valid for another "+roughly(v.From.Sub(now)), "Check this machine's clock, and the issuer's.")
	case left < min(14*day, v.Until.Sub(v.From)/4): // short-lived ones are renewed later than that
		r.Add(Warning, AreaCertificates, c.Of+" expires in "+roughly(left), renew)
	default:
		r.ok(AreaCertificates, "%s is valid for %s", c.Of, roughly(left))
	}
}
