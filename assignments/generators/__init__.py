"""Builds the generated scenarios, with a module for each assignment."""
