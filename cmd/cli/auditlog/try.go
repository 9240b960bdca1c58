package auditlog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

// Try opens the file, and writes an empty object to the store. That object is locked for at most a day.
func (o *Options) Try(ctx context.Context, conn connect.Options, source string) error {
	if o.hasFile() {
		if _, err := audit.File(o.File); err != nil {
			return fmt.Errorf("--audit-log: %w", err)
		}
	}
	if o.Store == "" {
		return nil
	}
	brief := Options{Store: o.Store, LockDays: min(o.LockDays, 1)}
	d, err := brief.bucket(ctx, conn, source)
	if err == nil {
		err = d.Write(ctx, nil)
	}
	if err != nil {
		return fmt.Errorf("--audit-store: %w", err)
	}
	return nil
}

func (o *Options) hasFile() bool { return o.File != "" && o.File != Off && o.File != Stderr }

// Probe is Try for a dry run, and leaves nothing behind. It finds a missing bucket, but not a missing permission,
// because the writers of audit events may be unable to read or delete them.
func (o *Options) Probe(ctx context.Context, conn connect.Options) error {
	if o.hasFile() {
		if err := probeFile(o.File); err != nil {
			return fmt.Errorf("--audit-log: %w", err)
		}
	}
	if o.Store == "" {
		return nil
	}
	s, err := o.openStore(ctx, conn)
	if err == nil {
		defer s.Close()
		_, err = s.Folders(ctx)
	}
	var answer interface{ ErrorCode() string }
	if err == nil || errors.As(err, &answer) && answer.ErrorCode() == "AccessDenied" {
		return nil
	}
	return fmt.Errorf("--audit-store: %w", err)
}

func probeFile(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND, 0)
	if errors.Is(err, fs.ErrNotExist) {
		if f, err = os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".trial"); err == nil {
			defer os.Remove(f.Name())
		}
	}
	if err != nil {
		return err
	}
	return f.Close()
}
