"""A stub of the parts of the OpenTelemetry API that job tracing uses."""
