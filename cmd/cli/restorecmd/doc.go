// Package restorecmd implements `redoubt restore`: it shows the plan, asks for confirmation and applies it, directly
// or through the control plane. Package jobs/restore does the work.
package restorecmd
