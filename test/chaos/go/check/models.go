package main

import (
	"log"
	"slices"
)

const accounts = 4

// apply is the sequential specification of every workload. It returns the next state and the result of an operation,
// and never changes the given state. All states start empty.
func apply(state []int, name string, args []int) (next, result []int) {
	switch name {
	// An object of any workload has no key after its deletion.
	case "keys.delete":
		return nil, nil
	case "keys.read":
		return state, []int{min(1, len(state))}

	// The state of a register is its value, if any. The state of a queue is its elements.
	case "register.read", "queue.read":
		return state, state
	case "register.write":
		return args, nil
	case "register.swap":
		return args, state
	case "queue.push":
		return slices.Concat(state, args), []int{len(state) + 1}
	case "queue.pop":
		taken := min(1, len(state))
		return state[taken:], state[:taken]

	// The state of a bank is its balances. A transfer has a source, a target, an amount and optionally a lowest balance.
	case "bank.read":
		return state, padded(state, accounts)
	case "bank.transfer":
		from, to, amount := args[0], args[1], args[2]
		next = padded(state, accounts)
		if len(args) == 4 && next[from]-amount < args[3] {
			return state, nil
		}
		next[from] -= amount
		next[to] += amount
		return next, []int{next[from], next[to]}

	// The state of a stream is the number of entries that its consumer group has received, followed by the entries.
	case "stream.read":
		return state, padded(state, 1)
	case "stream.add":
		next = append(padded(state, 1), args...)
		return next, []int{len(next) - 1}
	case "stream.deliver":
		next = padded(state, 1)
		if next[0] == len(next)-1 {
			return state, nil
		}
		next[0]++
		return next, []int{next[next[0]]}
	}
	log.Fatalf("unknown operation %q", name)
	return nil, nil
}

// padded returns a copy of the state with zeros appended up to the length.
func padded(state []int, length int) []int {
	result := make([]int, max(length, len(state)))
	copy(result, state)
	return result
}
