"""Tests a real database on one machine: starts servers, runs a workload, injects faults and checks the history."""
