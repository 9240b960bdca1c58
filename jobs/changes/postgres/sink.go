// Package postgres writes a stream of changes into a table, each effect exactly once.
//
// Beside the table is one of a single row, with the position. Each batch is a transaction that locks this row, adds the
// changes that lie behind its position, and moves it. So it does not matter who has written the others: an earlier try
// whose answer was lost, or a second runner. A position before the batch, as after a failover of PostgreSQL that lost
// commits, sends the stream back there.
//
// No state is kept in the database session, so a pooler may run each transaction on another connection.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/redoubtdb/redoubt/jobs/changes"
)

// DefaultTable is the usual name of the table.
const DefaultTable = "redoubt_changes"

// tableName needs no quotes in a query, and leaves room for "_position" in PostgreSQL's 63 bytes.
var tableName = regexp.MustCompile(`^([a-z_][a-z0-9_]{0,62}\.)?[a-z_][a-z0-9_]{0,53}$`)

// Sink is a changes.Sink, for one goroutine.
type Sink struct {
	db       database
	name     string
	table    pgx.Identifier
	position string // its table, quoted
	stream   string
	written  int64
}

// New does not connect yet. stream is changes.Source.Describe. Error: changes.ErrOptions.
func New(url, table, stream string, log *slog.Logger) (*Sink, error) {
	if !tableName.MatchString(table) {
		return nil, fmt.Errorf("%w: the table must be NAME or SCHEMA.NAME, with up to 54 lower-case letters, digits and _", changes.ErrOptions)
	}
	config, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	return &Sink{
		db: database{config: config, log: log}, name: table, stream: stream,
		table: strings.Split(table, "."), position: pgx.Identifier(strings.Split(table+"_position", ".")).Sanitize(),
	}, nil
}

// Close ends the connection.
func (s *Sink) Close() error {
	s.db.close()
	return nil
}

// Position implements changes.Sink, and makes the tables if they are not there.
func (s *Sink) Position(ctx context.Context) (p *changes.Position, err error) {
	err = s.db.transact(ctx, func(ctx context.Context, tx pgx.Tx) (err error) {
		if err := s.create(ctx, tx); err != nil {
			return err
		}
		p, err = s.lock(ctx, tx)
		return err
	})
	return p, err
}

// create needs no right to create anything once the tables exist.
func (s *Sink) create(ctx context.Context, tx pgx.Tx) error {
	var hasRows, hasPosition bool
	err := tx.QueryRow(ctx, `SELECT to_regclass($1) IS NOT NULL, to_regclass($2) IS NOT NULL`, s.table.Sanitize(), s.position).Scan(&hasRows, &hasPosition)
	switch {
	case err != nil || hasRows && hasPosition:
		return err
	case hasPosition:
		// Another runner may have made both between the two look-ups.
		if err := tx.QueryRow(ctx, `SELECT to_regclass($1) IS NOT NULL`, s.table.Sanitize()).Scan(&hasRows); err != nil || hasRows {
			return err
		}
		return fmt.Errorf("%w: the table %s no longer exists; to start over, drop %[2]s_position as well", changes.ErrOptions, s.name)
	}
	// IF NOT EXISTS alone fails when two runners come at once.
	_, err = tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtext('redoubt changes'));`+fmt.Sprintf(schema, s.table.Sanitize(), s.position))
	return err
}

// lock reads the position, which nobody else moves until the transaction ends; nil: there is none.
func (s *Sink) lock(ctx context.Context, tx pgx.Tx) (*changes.Position, error) {
	var stream, text string
	switch err := tx.QueryRow(ctx, `SELECT stream, position FROM `+s.position+` FOR UPDATE`).Scan(&stream, &text); {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, err
	case stream != s.stream:
		return nil, fmt.Errorf("%w: the table %s holds the changes of `%s`, not of `%s`: choose another with --table", changes.ErrOptions, s.name, stream, s.stream)
	}
	p, err := changes.ParsePosition(text)
	if err != nil {
		return nil, fmt.Errorf("%w: in %s_position, %w", changes.ErrOptions, s.name, err)
	}
	return &p, nil
}

// Begin implements changes.Sink.
func (s *Sink) Begin(ctx context.Context, p changes.Position) error {
	return s.db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		done, err := tx.Exec(ctx, `INSERT INTO `+s.position+` (stream, position, seq) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`, s.stream, p.String(), int64(p.Entry.Seq))
		if err == nil && done.RowsAffected() == 0 {
			return changes.ErrMoved
		}
		return err
	})
}

// Written is the number of rows that this sink has inserted. Rows that another runner inserted first do not count.
func (s *Sink) Written() int64 { return s.written }

// Deliver implements changes.Sink.
func (s *Sink) Deliver(ctx context.Context, b changes.Batch) error {
	var inserted int64 // outlives a try whose commit was not acknowledged
	err := s.db.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		stored, err := s.lock(ctx, tx)
		switch {
		case err != nil:
			return err
		case stored == nil:
			return fmt.Errorf("%w: the row in %s_position no longer exists; start again with --from or --snapshot", changes.ErrOptions, s.name)
		}
		rest, err := b.Rest(*stored)
		if err != nil || rest.To == *stored {
			return err
		}
		if len(rest.Changes) > 0 {
			if inserted, err = s.insert(ctx, tx, rest.Changes); err != nil {
				return err
			}
		}
		_, err = tx.Exec(ctx, `UPDATE `+s.position+` SET position = $1, seq = $2, updated = now()`, rest.To.String(), int64(rest.To.Entry.Seq))
		return err
	})
	if err == nil {
		s.written += inserted
	}
	return err
}

// insert returns the number of rows. Error: errTooLarge, and those of the server.
func (s *Sink) insert(ctx context.Context, tx pgx.Tx, all []changes.Change) (int64, error) {
	rows, err := rows(all)
	if err != nil {
		return 0, err
	}
	inserted, err := tx.CopyFrom(ctx, s.table, columns, pgx.CopyFromRows(rows))
	if said, ok := errors.AsType[*pgconn.PgError](err); ok && exceedsJSONB(said) {
		return 0, fmt.Errorf("%w (%w)", errTooLarge, err)
	}
	return inserted, err
}

// exceedsJSONB recognizes the limits of jsonb's binary form. With too many elements, the server fails to allocate them.
func exceedsJSONB(said *pgconn.PgError) bool {
	const programLimitExceeded = "54000"
	return (said.Code == programLimitExceeded && strings.Contains(said.Message, "jsonb")) || strings.Contains(said.Message, "invalid memory alloc request size")
}
