"""The parts of `save_model`. A library of models is imported only inside the function that needs it."""
