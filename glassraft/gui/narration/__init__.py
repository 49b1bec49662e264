"""The text that describes and explains events."""
