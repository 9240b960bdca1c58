// Package conformance checks that an object store behaves as Redoubt assumes. It uses only s3segments.Store, so it
// applies to every kind of store. A run writes to a new folder below bucketkeys.Checks, and deletes it.
//
// A pass is evidence, not proof: a race may be rare, and no client can see whether a store syncs before it answers.
package conformance

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// cleanUpTime bounds the clean-up after an interruption.
const cleanUpTime = 5 * time.Second

// ErrNoDelete means that the objects of a run could not be deleted.
var ErrNoDelete = errors.New("cannot delete the objects of the check")

type violation struct{ error }

func violated(format string, args ...any) error { return violation{fmt.Errorf(format, args...)} }

// IsViolation reports whether an error shows that the store breaks an assumption. Any other error, such as an outage or
// a missing permission, says nothing about that.
func IsViolation(err error) bool {
	return errors.As(err, new(violation)) || errors.Is(err, s3segments.ErrNoConditions)
}

// Check is one assumption.
type Check struct {
	Name    string
	Assumes string
	Risk    string // if it does not hold
	run     func(context.Context, *s3segments.Store) error
}

// Quick takes about 40 requests for small objects. It overwrites nothing, so a node's permissions are enough.
var Quick = []Check{
	{"read", "a new object can be read at once, whole and in ranges, with its metadata", "Nodes cannot load their data.", checkReads},
	{"conditional-write", "a conditional write does not replace an object", "A deposed primary or a second installation can overwrite the log.", checkCondition},
	{"race", "one of several concurrent conditional writes succeeds", "Two machines or regions can both take over.", races(2, 6, smallSize)},
	{"list", "a listing has every new object, in order, from any key", "A recovery can miss acknowledged writes.", checkListing},
}

// All takes about 2,000 requests, and uploads 100 MB.
var All = append(Quick[:len(Quick):len(Quick)], []Check{
	{"overwrite", "a replaced object is read and listed at once", "A running installation can be taken for a lost one.", checkOverwrite},
	{"delete", "a deleted object is gone at once, and its key is free", "Clean-ups fail, and scrubs report false damage.", checkDelete},
	{"late-delete", "a deletion that arrives late is refused", "A control plane that resumes after a long pause can delete a newer cluster's objects.", checkLateDelete},
	{"clock", "responses and objects are dated by one clock", "Clean-ups can misjudge the age of objects.", checkClock},
	{"many-races", "each of 50 races has one winner", "Two machines or regions can both take over.", races(manyRounds, manyWriters, smallSize)},
	{"large-write", "an upload in parts is stored whole, with its metadata", "Snapshots and writes above 16 MiB fail.", checkLargeWrite},
	{"large-conditional-write", "a conditional upload in parts does not replace an object", riskOfLarge, checkLargeCondition},
	{"large-race", "one of several concurrent uploads in parts succeeds", riskOfLarge, races(1, 3, largeSize)},
	{"pages", "over 1,000 objects can be listed and deleted", "A recovery can miss acknowledged writes.", checkPages},
}...)

const manyRounds, manyWriters = 50, 12

const riskOfLarge = "A snapshot or segment above 16 MiB can be overwritten by another of the same name."

// cleanUp ends every run.
var cleanUp = Check{Name: "clean-up", Assumes: "the objects of this check can be deleted"}

// Run yields the result of each check, and then that of the clean-up, which also follows if the caller stops early.
func Run(ctx context.Context, store *s3segments.Store, checks []Check) iter.Seq2[Check, error] {
	return func(yield func(Check, error) bool) {
		scratch := store.Folder(bucketkeys.Checks + rand.Text())
		for _, c := range checks {
			if !yield(c, c.run(ctx, scratch.Folder(c.Name))) {
				_ = empty(ctx, scratch) // the caller has a more important error
				return
			}
			if ctx.Err() != nil {
				break
			}
		}
		yield(cleanUp, empty(ctx, scratch))
	}
}

// Verify returns the first error of the Quick checks. ErrNoDelete means that all have passed.
func Verify(ctx context.Context, store *s3segments.Store) error {
	for c, err := range Run(ctx, store, Quick) {
		if IsViolation(err) {
			return failed(store, c, err)
		} else if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// raceTime bounds the many races of VerifyRest. On a store whose racing writers wait for a lock, they take ten minutes.
const raceTime = 10 * time.Second

// changeObjects are the checks that a bucket's policy may forbid. Redoubt works without overwrites and deletions.
var changeObjects = []string{"overwrite", "delete", "late-delete", "pages"}

// VerifyRest is Verify for the checks that All has after Quick.
func VerifyRest(ctx context.Context, store *s3segments.Store) error {
	checks := slices.Clone(All[len(Quick):])
	i := slices.IndexFunc(checks, func(c Check) bool { return c.Name == "many-races" })
	checks[i].run = racesFor(raceTime, manyRounds, manyWriters)

	for c, err := range Run(ctx, store, checks) {
		switch {
		case err == nil:
		case IsViolation(err):
			return failed(store, c, err)
		case errors.Is(err, ErrNoDelete):
			return err
		case s3segments.Unauthorized(err) && slices.Contains(changeObjects, c.Name):
		default:
			return fmt.Errorf("cannot run the check %q on %s: %w", c.Name, store.URL(""), err)
		}
	}
	return ctx.Err()
}

func failed(store *s3segments.Store, c Check, violation error) error {
	return fmt.Errorf("%s fails the check %q: %w", store.URL(""), c.Name, violation)
}

// CanCleanUp reports whether the store accepts a deletion, so that a run would leave nothing behind.
func CanCleanUp(ctx context.Context, store *s3segments.Store) bool {
	return store.Folder(bucketkeys.Checks+rand.Text()).CheckDelete(ctx, "none") == nil
}

// NeedsDelete reports whether ErrNoDelete makes a store unusable. On Google, overwriting needs the same permission.
func NeedsDelete(store *s3segments.Store) bool {
	return storeurl.ServiceOf(store.URL("")) == storeurl.Google
}

func empty(ctx context.Context, scratch *s3segments.Store) error {
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), cleanUpTime)
		defer cancel()
	}
	keys, err := list(ctx, scratch, "", "")
	if err == nil {
		err = scratch.Delete(ctx, keys...)
	}
	if err != nil {
		return fmt.Errorf("%w in %s: %w", ErrNoDelete, scratch.URL(""), err)
	}
	return nil
}
