package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

const (
	connectTimeout = 10 * time.Second
	// tryTimeout ends a transaction with a server that has fallen silent.
	tryTimeout = 5 * time.Minute
	// begin has the server take the position's lock from a runner that stands still. Only at this level of isolation
	// does who has waited for the lock see the position as it is then. Behind a pooler, another client may have left
	// its search_path on the connection, under which the tables would be created again.
	begin = `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL search_path TO DEFAULT; ` +
		`SET LOCAL idle_in_transaction_session_timeout = '1min'; SET LOCAL statement_timeout = '4min'`
)

func parseURL(url string) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig(url)
	var file *fs.PathError
	if errors.As(err, &file) {
		return nil, fmt.Errorf("%w: PostgreSQL URL: %w", changes.ErrOptions, file)
	}
	if err != nil { // which is not shown: in a malformed URL nobody can tell where the password is
		return nil, fmt.Errorf("%w: the PostgreSQL URL must have the form postgres://USER@HOST:PORT/DATABASE?sslmode=verify-full; the password may be set in PGPASSWORD", changes.ErrOptions)
	}
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, connectTimeout)
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "redoubt changes")
	config.RuntimeParams["client_encoding"] = "UTF8"
	// Named prepared statements belong to a session. Behind a pooler they collide, or are missing in the next transaction.
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	return config, nil
}

// database is a connection that is made again when it breaks.
type database struct {
	config  *pgx.ConnConfig
	log     *slog.Logger
	conn    *pgx.Conn
	reached bool // once; until then a failure is more likely a wrong address than an outage
}

// transact runs fn in a transaction until that is known to be committed, so perhaps once more after it was.
func (d *database) transact(ctx context.Context, fn func(context.Context, pgx.Tx) error) error {
	wait := backoff.Backoff{Most: 5 * time.Second}
	for failed := false; ; failed = true {
		err := d.try(ctx, fn)
		switch {
		case err == nil && failed:
			d.log.Info("PostgreSQL is available again")
			return nil
		case err == nil, errors.Is(err, changes.ErrMoved), errors.Is(err, changes.ErrOptions), errors.Is(err, errTooLarge):
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case strings.Contains(err.Error(), "statement pooling mode"): // PgBouncer reports it as a connection error
			return fmt.Errorf("%w: exactly-once delivery needs transactions: set PgBouncer's pool_mode to transaction or session (%w)", changes.ErrOptions, err)
		case !d.reached || !passing(err):
			return fmt.Errorf("write to PostgreSQL: %w", err)
		}
		d.close()
		d.log.Warn("cannot write changes to PostgreSQL, retrying", "err", err)
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return err
		}
	}
}

func (d *database) try(ctx context.Context, fn func(context.Context, pgx.Tx) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	if d.conn == nil {
		if d.conn, err = pgx.ConnectConfig(ctx, d.config); err != nil {
			return err
		}
		d.reached = true
	}
	return pgx.BeginTxFunc(ctx, d.conn, pgx.TxOptions{BeginQuery: begin}, func(tx pgx.Tx) error { return fn(ctx, tx) })
}

// passing tells errors of the network, and the server's of these classes: connection, state of the transaction (a
// standby's), rollback, resources, locks, shutdown, system.
func passing(err error) bool {
	var said *pgconn.PgError
	return !errors.As(err, &said) || slices.ContainsFunc([]string{"08", "25", "40", "53", "55P03", "57", "58"}, func(class string) bool {
		return strings.HasPrefix(said.Code, class)
	})
}

func (d *database) close() {
	if d.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = d.conn.Close(ctx) // nothing is left to commit
		d.conn = nil
	}
}
