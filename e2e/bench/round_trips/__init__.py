"""The parts of `trips.py`."""
