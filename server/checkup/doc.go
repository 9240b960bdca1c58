// Package checkup gathers the facts of an installation's health, from which health.Derive decides.
//
// A [Checkup] works without a quorum and without the API, because that is when it is needed most. Commands run one
// directly, and each server's [Monitor] repeats one or reads the leader's result. Nothing acts on that result.
package checkup
